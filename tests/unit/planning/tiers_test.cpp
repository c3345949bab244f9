#include "common/plan/planning/baselines/tiers.hpp"

#include <gtest/gtest.h>

#include <algorithm>
#include <limits>

#include "common/base/random.hpp"

namespace hyps::planning {
namespace {

constexpr double kMayNot = std::numeric_limits<double>::infinity();

// A chain, or a graph whose layers read any earlier ones.
Tiers random_tiers(std::uint64_t seed, bool branches) {
  Random random(seed);
  const std::size_t layers = 1 + random.below(9);
  Tiers tiers;
  tiers.maps.resize(layers);  // [i]: of layer i - 1; [0]: nobody's
  for (std::size_t i = 0; i < layers; ++i) {
    tiers.end_s.push_back(random.below(15) == 0 ? kMayNot : static_cast<double>(random.below(30)));
    tiers.edge_s.push_back(static_cast<double>(random.below(15)));
    tiers.maps[i].there_s = static_cast<double>(random.below(20));
    tiers.maps[i].back_s = static_cast<double>(random.below(20));
    if (i == 0) continue;
    tiers.maps[i].maker = i - 1;
    tiers.maps[i].readers.push_back(i);
    for (std::size_t more = 0; branches && i > 1 && more < random.below(3); ++more) {
      auto& readers = tiers.maps[random.between(1, i - 1)].readers;
      if (readers.back() != i) readers.push_back(i);
    }
  }
  return tiers;
}

struct Least {
  double sum_s = kMayNot;
  double longest_s = kMayNot;
  double sum_of_single_cuts_s = kMayNot;
};
Least least_of_all(const Tiers& tiers) {
  const std::size_t layers = tiers.end_s.size();
  Least least;
  for (std::size_t ways = 0; ways < (std::size_t{1} << layers); ++ways) {
    OnEdge on_edge;
    for (std::size_t i = 0; i < layers; ++i) on_edge.push_back(((ways >> i) & 1U) != 0);
    const TierLoad load = load_of(tiers, on_edge);
    least.sum_s = std::min(least.sum_s, load.sum_s());
    least.longest_s = std::min(least.longest_s, load.longest_s());
    if (std::is_sorted(on_edge.begin(), on_edge.end())) {
      least.sum_of_single_cuts_s = std::min(least.sum_of_single_cuts_s, load.sum_s());
    }
  }
  return least;
}

TEST(Tiers, a_map_crosses_once_however_many_read_it_there) {
  const Tiers tiers{{1, 1, 1}, {2, 2, 2}, {{7, 8, 0, {1, 2}}}};
  EXPECT_EQ(load_of(tiers, {false, true, true}).moving_s, 7);
  EXPECT_EQ(load_of(tiers, {true, false, false}).moving_s, 8);
  EXPECT_EQ(load_of(tiers, {false, false, false}).moving_s, 0);
}

TEST(Tiers, of_any_graph_are_cut_where_brute_force_finds_the_least) {
  for (std::uint64_t seed = 0; seed < 3'000; ++seed) {
    SCOPED_TRACE(seed);
    const Tiers tiers = random_tiers(seed, seed % 3 != 0);
    const Least least = least_of_all(tiers);
    ASSERT_NEAR(load_of(tiers, least_sum(tiers)).sum_s(), least.sum_s, 1e-9);
    ASSERT_NEAR(load_of(tiers, best_single_cut(tiers)).sum_s(), least.sum_of_single_cuts_s, 1e-9);
    const double longest_s = load_of(tiers, least_longest(tiers)).longest_s();
    ASSERT_GE(longest_s, least.longest_s);
    ASSERT_LE(longest_s, 3 * least.longest_s);
  }
}

}  // namespace
}  // namespace hyps::planning
