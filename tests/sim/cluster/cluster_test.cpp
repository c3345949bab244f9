// Many seeds, in shards so that they run beside each other. README.md one folder up says how to
// run one seed, or a hundred thousand.
#include "cluster.hpp"

#include <gmock/gmock.h>

#include <iostream>

namespace hyps::sim {
namespace {

constexpr std::uint64_t kShards = 8;
constexpr std::uint64_t kSeeds = 2000;
constexpr std::uint64_t kSeedsPerRegionSeed = 10;
constexpr std::size_t kShownLines = 40;
constexpr int kShown = 10;  // failures of a shard in a long run

bool keeps_promises(std::uint64_t seed) {
  const Outcome outcome = simulate(seed, false);
  if (outcome.violation.empty()) return true;
  const auto history = simulate(seed, true).history;
  std::string end;
  for (std::size_t i = history.size() - std::min(history.size(), kShownLines); i < history.size();
       ++i) {
    end += history[i] + "\n";
  }
  ADD_FAILURE() << "seed " << seed << ": " << outcome.violation << "\nthe end of its history:\n"
                << end << "all of it: tests/sim/replay " << seed;
  return false;
}

class Seeds : public testing::TestWithParam<std::uint64_t> {
 protected:
  // Runs this shard's part of the `count` seeds that follow `base`.
  void run_shard(std::uint64_t base, std::uint64_t count) const {
    const int enough = seeds > kSeeds ? kShown : 1;
    int broken = 0;
    for (std::uint64_t i = 1 + GetParam(); i <= count && broken < enough; i += kShards) {
      if (!keeps_promises(skipped + base + i)) ++broken;
    }
  }

  const std::uint64_t seeds = number_from("HYPS_SEEDS").value_or(kSeeds);
  const std::uint64_t skipped = number_from("HYPS_SKIP_SEEDS").value_or(0);
};

TEST_P(Seeds, KeepEveryPromise) {
  if (number_from("HYPS_SEED")) GTEST_SKIP() << "only seed HYPS_SEED is wanted";
  run_shard(0, seeds);
}

TEST_P(Seeds, KeepEveryPromiseWithRegions) {
  if (number_from("HYPS_SEED")) GTEST_SKIP() << "only seed HYPS_SEED is wanted";
  run_shard(kRegionSeeds, seeds / kSeedsPerRegionSeed);
}

TEST_P(Seeds, KeepEveryPromiseWithAnAccelerator) {
  if (number_from("HYPS_SEED")) GTEST_SKIP() << "only seed HYPS_SEED is wanted";
  run_shard(kAcceleratorSeeds, seeds / kSeedsPerRegionSeed);
}

INSTANTIATE_TEST_SUITE_P(Shard, Seeds, testing::Range(std::uint64_t{0}, kShards));

// Seeds beyond the default ones that have found a bug.
TEST(FormerFailures, KeepEveryPromise) {
  keeps_promises(91);          // The stages of a fused task evicted each other for ever.
  keeps_promises(1000001748);  // After a crash, a superseded frame's result followed a newer one.
  keeps_promises(2000006780);  // A replica was lost before its values could prove it faulty.
  keeps_promises(3000000146);  // One delay doubled a worker's timeout for each of three crops.
}

TEST(OneSeed, ShowsItsHistory) {
  const auto seed = number_from("HYPS_SEED");
  if (!seed) GTEST_SKIP() << "HYPS_SEED names none";
  const Outcome outcome = simulate(*seed, true);
  for (const auto& line : outcome.history) std::cout << line << "\n";
  EXPECT_EQ(outcome.violation, "");
}

TEST(OneSeed, AlwaysHasTheSameHistory) {
  EXPECT_EQ(simulate(7, true).history, simulate(7, true).history);
}

// A simulation in which nothing happens proves nothing.
TEST(OneSeed, HasJobsThatAreAnswered) {
  std::size_t answered = 0;
  std::size_t plan_changes = 0;
  for (std::uint64_t seed = 1; seed <= 20; ++seed) {
    const Outcome outcome = simulate(seed, false);
    answered += outcome.answered;
    plan_changes += outcome.plan_changes;
  }
  EXPECT_GT(answered, 60U);
  EXPECT_GT(plan_changes, 3U);
}

TEST(OneSeed, HasResultsOfAnAccelerator) {
  std::ptrdiff_t lines = 0;
  for (std::uint64_t i = 1; i <= 20; ++i) {
    lines += std::ranges::count_if(simulate(kAcceleratorSeeds + i, true).history, [](auto& line) {
      return line.find("\"accelerators\":[\"coral\"]") != std::string::npos;
    });
  }
  EXPECT_GT(lines, 0);
}

TEST(OneSeed, HasWindowsAndCrops) {
  // Patterns for one line each. A result lists the number of regions of each network.
  std::vector<std::string> unseen{R"("regions":"1")",
                                  R"("regions":"5")",
                                  R"("regions":"[2-4] 0")",
                                  R"("regions":"[2-4] 3")",
                                  R"("regions":"[1-3] 0 [12]")",
                                  R"("durability":"none".*"regions")",
                                  R"(worker\.lied.*windows\[[1-4]\])",
                                  R"(worker\.lied.*crops\[)"};
  for (std::uint64_t i = 1; i <= 100 && !unseen.empty(); ++i) {
    for (const std::string& line : simulate(kRegionSeeds + i, true).history) {
      if (line.find("\"regions\"") == std::string::npos && line.find("lied") == std::string::npos) {
        continue;
      }
      std::erase_if(unseen, [&](const std::string& pattern) {
        return testing::Value(line, testing::ContainsRegex(pattern));
      });
    }
  }
  EXPECT_THAT(unseen, testing::IsEmpty());
}

}  // namespace
}  // namespace hyps::sim
