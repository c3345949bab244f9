#include "common/vision/tracking/assignment.hpp"

#include <gmock/gmock.h>

#include <set>

#include "common/base/random.hpp"

namespace hyps::tracking {
namespace {

// Tries every way to pair the rows from `row` on with the columns that are not in `taken`.
// NOLINTNEXTLINE(misc-no-recursion)
double lowest_sum(const std::vector<double>& costs, std::size_t columns, std::size_t row,
                  unsigned taken) {
  if (row * columns == costs.size()) return 0;
  double lowest = lowest_sum(costs, columns, row + 1, taken);
  for (std::size_t column = 0; column < columns; ++column) {
    if ((taken >> column & 1U) != 0) continue;
    lowest = std::min(lowest, costs[row * columns + column] +
                                  lowest_sum(costs, columns, row + 1, taken | 1U << column));
  }
  return lowest;
}

TEST(Assignment, FindsTheLowestSum) {
  Random random(1);
  for (int trial = 0; trial < 500; ++trial) {
    const std::size_t columns = 1 + random.below(5);
    std::vector<double> costs(random.below(6) * columns);
    for (double& cost : costs) cost = static_cast<double>(random.below(12)) - 8;
    const auto matches = assign(costs, columns);
    ASSERT_EQ(matches.size(), columns);
    double sum = 0;
    std::set<std::size_t> rows;
    for (std::size_t column = 0; column < columns; ++column) {
      const auto row = matches[column];
      if (!row) continue;
      EXPECT_TRUE(rows.insert(*row).second);
      EXPECT_LT(costs[*row * columns + column], 0);
      sum += costs[*row * columns + column];
    }
    ASSERT_EQ(sum, lowest_sum(costs, columns, 0, 0)) << "trial " << trial;
  }
}

TEST(Assignment, NeverPairsAnInfiniteOrUndefinedCost) {
  EXPECT_THAT(assign(std::vector{HUGE_VAL, std::nan(""), -1.0}, 3),
              testing::ElementsAre(std::nullopt, std::nullopt, 0));
}

}  // namespace
}  // namespace hyps::tracking
