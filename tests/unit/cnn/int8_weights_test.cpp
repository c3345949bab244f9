#include "common/model/cnn/int8_weights.hpp"

#include <gtest/gtest.h>

#include <vector>

#include "common/base/random.hpp"

namespace hyps::cnn {
namespace {

TEST(Int8Weights, NoPairOverflows16BitsAndTheErrorsOfAKernelCancel) {
  constexpr std::size_t kInputs = 3;
  Random random(1);
  for (int round = 0; round < 3000; ++round) {
    const std::size_t taps = round % 2 == 0 ? 1 : 9;
    std::vector<float> filter(kInputs * taps);
    for (float& weight : filter) weight = random.uniform(round % 3 == 0 ? 0.99F : -1, 1);
    std::vector<std::int8_t> levels(filter.size());
    const float step = round_filter(filter, taps, /*limits_pairs=*/true, levels);
    const auto by_tap = [&](std::size_t k) { return levels[k % kInputs * taps + k / kInputs]; };
    for (std::size_t k = 1; k < levels.size(); k += 2)
      ASSERT_LE(std::abs(by_tap(k - 1) + by_tap(k)), 128);
    std::vector<float> sums(kInputs);
    for (std::size_t i = 0; i < levels.size(); ++i) {
      const float error = static_cast<float>(levels[i]) - filter[i] / step;
      ASSERT_LE(std::abs(error), 1);
      sums[i / taps] += error;
    }
    for (const float sum : sums) ASSERT_LE(std::abs(sum), 0.501);
  }
}

TEST(Int8Weights, WithoutTheLimitTheLargestWeightTakesTheHighestLevel) {
  std::vector<std::int8_t> levels(3);
  EXPECT_FLOAT_EQ(round_filter(std::vector<float>{2, 2, 0}, 1, /*limits_pairs=*/false, levels),
                  2.0F / 127);
  EXPECT_EQ(levels, (std::vector<std::int8_t>{127, 127, 0}));
}

TEST(Int8Weights, TheBiasMakesUpForTheRoundingOfAConstantInput) {
  const std::vector<float> filter{127, 0.25F};
  std::vector<std::int8_t> levels(2);
  const float step = round_filter(filter, 1, /*limits_pairs=*/false, levels);
  EXPECT_FLOAT_EQ(lost_by_rounding(filter, levels, step, std::vector<float>{3, 40}), 10);
}

}  // namespace
}  // namespace hyps::cnn
