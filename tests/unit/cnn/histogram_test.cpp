#include "common/model/cnn/histogram.hpp"

#include <gtest/gtest.h>

#include <cmath>

#include "common/base/random.hpp"

namespace hyps::cnn {
namespace {

constexpr ValueRange kEverything{-INFINITY, INFINITY};

Histogram uniform_histogram(float low, float high, int count) {
  Random random(1);
  std::vector<float> values(static_cast<std::size_t>(count));
  for (float& value : values) value = random.uniform(low, high);
  Histogram histogram;
  histogram.add(values);
  return histogram;
}

TEST(Histogram, TheRangeCoversEvenValuesAndZero) {
  const ValueRange both = uniform_histogram(-3, 5, 1000).best_range(kEverything);
  EXPECT_NEAR(both.low, -3, 0.2);
  EXPECT_NEAR(both.high, 5, 0.3);
  EXPECT_EQ(uniform_histogram(2, 5, 1000).best_range(kEverything).low, 0);
}

TEST(Histogram, ARareOutlierAndUselessValuesGetNoLevels) {
  Histogram histogram = uniform_histogram(-9, 1, 8'000'000);
  histogram.add(std::vector<float>{-40});
  EXPECT_GT(histogram.best_range(kEverything).low, -12);
  EXPECT_EQ(histogram.best_range({0, INFINITY}).low, 0);
  EXPECT_FLOAT_EQ(histogram.best_range({-1, 0.5}).high, 0.5);
}

TEST(Histogram, ItNoticesWhatIsNotFinite) {
  for (const float value : {INFINITY, -INFINITY, NAN, 3e38F}) {
    Histogram histogram;
    histogram.add(std::vector{value});
    EXPECT_EQ(histogram.is_finite(), std::isfinite(value));
  }
}

}  // namespace
}  // namespace hyps::cnn
