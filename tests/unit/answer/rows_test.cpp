// The benchmarks' comparison of two runtimes' boxes.
#include "tests/bench/support/rows.hpp"

#include <gtest/gtest.h>

namespace hyps::bench {
namespace {

TEST(RowDifference, IgnoresTheOrderOfBoxesButNotWhichScoreEachHas) {
  const auto difference = [](const std::vector<float>& theirs) {
    return row_difference(std::vector{10.F, 600.F, 0.9F, 20.F, 300.F, 0.8F}, theirs, 3, true);
  };
  EXPECT_EQ(difference({20, 300, 0.8F, 10, 600, 0.9F}), 0);
  EXPECT_NEAR(difference({10, 600, 0.8F, 20, 300, 0.9F}), 0.1 / 0.9, 1e-6);
  EXPECT_GT(difference({10, 600, 0.9F, 10, 600, 0.9F}), 0.1);
  EXPECT_GT(difference({10, 600, 0.9F, 20, 300, NAN}), 1);
}

}  // namespace
}  // namespace hyps::bench
