#include "common/plan/planning/runs.hpp"

#include <gtest/gtest.h>

#include <algorithm>
#include <limits>

#include "common/base/random.hpp"
#include "common/plan/planning/tuning.hpp"

namespace hyps::planning {
namespace {

constexpr double kNoWay = std::numeric_limits<double>::infinity();

struct Puzzle {
  Network network;
  Crew crew;
};

// A map crosses two links at once, and one if its maker stays with it.
double byte_s(const Crew& crew, std::size_t from, std::size_t to) {
  if (from == to) return crew.sending_s[from];
  return std::max(crew.sending_s[from], crew.arriving_s[to]);
}

// What `runs` cost, by the words of the header; infinite if a rule is broken.
double cost_of(const Puzzle& puzzle, const std::vector<Run>& runs) {
  const auto& [network, crew] = puzzle;
  std::vector<std::int64_t> held(crew.size(), 0);
  std::vector<std::size_t> device_of;
  double cost_s = 0;
  std::size_t from = crew.size();  // nobody
  for (const Run& run : runs) {
    const auto& stretch = network.stretches[run.begin][run.end - run.begin - 1];
    held[run.device] += stretch.memory_bytes;
    if (held[run.device] > crew.memory_bytes[run.device]) return kNoWay;
    double computing_s = 0;
    bool takes_last_alone = true;
    for (std::size_t layer = run.begin; layer < run.end; ++layer) {
      computing_s += crew.layer_s[run.device][layer];
      device_of.push_back(run.device);
      for (const std::size_t maker : network.makers[layer]) {
        const bool is_outside = maker < run.begin;
        if (maker + 1 < run.begin) takes_last_alone = false;
        if (is_outside && !crew.forbidden.empty() && crew.forbidden[device_of[maker]][run.device]) {
          return kNoWay;
        }
      }
    }
    const double hop_s = crew.hop_s[run.device];
    const double moving_s = from == crew.size() ? 0
                                                : static_cast<double>(stretch.taken_bytes) *
                                                      byte_s(crew, from, run.device);
    cost_s += from == run.device && takes_last_alone
                  ? std::max(computing_s + tuning::kChainedHop * hop_s,
                             stretch.taken_bytes <= kSmallBytes ? 0 : hop_s + moving_s)
                  : hop_s + moving_s + computing_s;
    from = run.device;
  }
  return cost_s;
}

// All cuts, all devices.
double least_cost(const Puzzle& puzzle, std::vector<Run>& runs) {
  const std::size_t begin = runs.empty() ? 0 : runs.back().end;
  if (begin == puzzle.network.size()) return cost_of(puzzle, runs);
  double least_s = kNoWay;
  for (std::size_t end = begin + 1; end <= begin + puzzle.network.stretches[begin].size(); ++end) {
    for (std::size_t device = 0; device < puzzle.crew.size(); ++device) {
      runs.push_back({begin, end, device});
      least_s = std::min(least_s, least_cost(puzzle, runs));
      runs.pop_back();
    }
  }
  return least_s;
}
double least_cost(const Puzzle& puzzle) {
  std::vector<Run> runs;
  return least_cost(puzzle, runs);
}

Crew random_crew(Random& random, std::size_t devices, std::size_t layers, std::int64_t all_bytes) {
  Crew crew;
  for (std::size_t d = 0; d < devices; ++d) {
    crew.hop_s.push_back(static_cast<double>(random.below(5)));
  }
  const bool has_bans = random.below(3) == 0;
  const bool is_even = random.below(2) == 0;  // links
  const bool is_tight = random.below(2) == 0;
  for (std::size_t d = 0; d < devices; ++d) {
    const auto speed = static_cast<double>(random.between(1, 4));
    std::vector<double> layer_s;
    for (std::size_t i = 0; i < layers; ++i) {
      const bool is_pinned_elsewhere = random.below(12) == 0;
      layer_s.push_back(is_pinned_elsewhere ? kNoWay
                                            : static_cast<double>(random.below(20)) / speed);
    }
    crew.layer_s.push_back(std::move(layer_s));
    crew.memory_bytes.push_back(is_tight ? random.between(all_bytes / 4, all_bytes) : 1000);
    crew.sending_s.push_back(is_even ? 1e-3 : 1e-3 * static_cast<double>(random.between(1, 3)));
    crew.arriving_s.push_back(is_even ? 1e-3 : 1e-3 * static_cast<double>(random.between(1, 3)));
    std::vector<bool> forbidden;
    for (std::size_t to = 0; to < devices; ++to) {
      forbidden.push_back(has_bans && random.below(4) == 0);
    }
    if (has_bans) crew.forbidden.push_back(std::move(forbidden));
  }
  return crew;
}

// Each layer reads the one before it, and with `branches` others instead or besides.
Puzzle random_puzzle(std::uint64_t seed, std::size_t most_layers, std::size_t devices,
                     bool branches) {
  Random random(seed);
  Puzzle puzzle;
  const std::size_t size = 1 + random.below(most_layers);
  std::vector<std::int64_t> weights;
  std::vector<std::int64_t> bytes;  // of each layer's map
  std::int64_t all_bytes = 0;
  for (std::size_t i = 0; i < size; ++i) {
    weights.push_back(random.between(0, 9));
    bytes.push_back(1000 * random.between(0, 40));
    all_bytes += weights.back();
    std::vector<std::size_t> makers;
    if (i > 0) makers.push_back(i - 1);
    if (branches && i > 1 && random.below(2) == 0) {
      makers.push_back(random.below(i - 1));
      if (random.below(2) == 0) makers.erase(makers.begin());
    }
    puzzle.network.makers.push_back(std::move(makers));
  }
  for (std::size_t begin = 0; begin < size; ++begin) {
    std::vector<partition::Stretch> stretches;
    std::vector<std::size_t> taken;
    partition::Stretch stretch;
    for (std::size_t end = begin; end < size; ++end) {
      stretch.memory_bytes += weights[end];
      for (const std::size_t maker : puzzle.network.makers[end]) {
        if (maker >= begin || std::find(taken.begin(), taken.end(), maker) != taken.end()) continue;
        taken.push_back(maker);
        stretch.taken_bytes += bytes[maker];
      }
      stretches.push_back(stretch);
    }
    puzzle.network.stretches.push_back(std::move(stretches));
  }
  puzzle.crew = random_crew(random, devices, size, all_bytes);
  return puzzle;
}

void expect_the_best(const Puzzle& puzzle) {
  const double least_s = least_cost(puzzle);
  const auto found = best_runs(puzzle.network, puzzle.crew);
  ASSERT_EQ(found.has_value(), least_s < kNoWay);
  if (!found) return;
  EXPECT_NEAR(found->cost_s, least_s, 1e-6);
  EXPECT_NEAR(found->at_least_s, least_s, 1e-6);
  EXPECT_NEAR(cost_of(puzzle, found->runs), found->cost_s, 1e-6);
}

TEST(Runs, of_any_chain_on_any_devices_cost_as_little_as_brute_force_finds) {
  for (std::uint64_t seed = 0; seed < 10'000; ++seed) {
    SCOPED_TRACE(seed);
    expect_the_best(random_puzzle(seed, 5, 1 + seed % 4, false));
    if (HasFailure()) return;
  }
}

TEST(Runs, of_any_graph_on_two_devices_cost_as_little_as_brute_force_finds) {
  for (std::uint64_t seed = 0; seed < 2'000; ++seed) {
    SCOPED_TRACE(seed);
    expect_the_best(random_puzzle(seed, 7, 2, true));
    if (HasFailure()) return;
  }
}

TEST(Runs, of_any_graph_on_more_devices_too) {
  for (std::uint64_t seed = 0; seed < 1'000; ++seed) {
    SCOPED_TRACE(seed);
    expect_the_best(random_puzzle(seed, 5, 3 + seed % 2, true));
    if (HasFailure()) return;
  }
}

TEST(Runs, that_are_not_searched_to_the_end_are_within_the_distance_that_is_stated) {
  int stopped = 0;
  for (std::uint64_t seed = 0; seed < 2'000; ++seed) {
    SCOPED_TRACE(seed);
    const Puzzle puzzle = random_puzzle(seed, 6, 3, seed % 2 == 0);
    const double least_s = least_cost(puzzle);
    const auto found = best_runs(puzzle.network, puzzle.crew, 1);
    if (!found) continue;
    EXPECT_LE(found->at_least_s, least_s + 1e-6);
    EXPECT_GE(found->cost_s, least_s - 1e-6);
    stopped += found->at_least_s < found->cost_s - 1e-6 ? 1 : 0;
  }
  EXPECT_GT(stopped, 20);  // or this tells nothing
}

}  // namespace
}  // namespace hyps::planning
