#include "common/vision/types/portable_math.hpp"

#include <gtest/gtest.h>

#include <cmath>

namespace hyps {
namespace {

TEST(PortableMath, IsCloseToTheStandardFunctions) {
  for (int i = -2000; i <= 2000; ++i) {
    const double x = i / 64.0;
    EXPECT_NEAR(portable::exp(x) / std::exp(x), 1, 1e-14) << x;
    EXPECT_NEAR(portable::sin(x), std::sin(x), 1e-14) << x;
    EXPECT_NEAR(portable::cos(x), std::cos(x), 1e-14) << x;
    for (const double other : {-3.0, 0.0, 0.5}) {
      EXPECT_NEAR(portable::atan2(x, other), std::atan2(x, other), 1e-14) << x;
    }
  }
}

TEST(PortableMath, HandlesTheExtremes) {
  EXPECT_EQ(portable::exp(0), 1);
  EXPECT_EQ(portable::exp(-HUGE_VAL), 0);
  EXPECT_EQ(portable::exp(1e300), HUGE_VAL);
  EXPECT_NEAR(portable::exp(708) * portable::exp(-708), 1, 1e-12);
  EXPECT_TRUE(std::isnan(portable::exp(std::nan(""))));
  EXPECT_TRUE(std::isnan(portable::sin(HUGE_VAL)));
}

}  // namespace
}  // namespace hyps
