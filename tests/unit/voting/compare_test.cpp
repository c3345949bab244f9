#include "common/cluster/voting/compare.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <limits>

#include "tests/unit/voting/votes.hpp"

namespace hyps::voting::testing {
namespace {

using ::testing::HasSubstr;

TEST(Compare, SaysWhereAndHowMuch) {
  const auto result = compare(floats({1, 2, 3}), floats({1, 2.5, 3.01F}));
  EXPECT_FALSE(result.agree);
  EXPECT_DOUBLE_EQ(result.largest, 0.5);
  EXPECT_THAT(result.text, HasSubstr("0.5 at element 1 of 3 (2 against 2.5), 1 beyond"));
}

bool agree(const std::vector<float>& a, const std::vector<float>& b) {
  const bool agree = compare(floats(a), floats(b)).agree;
  EXPECT_EQ(compare(floats(b), floats(a)).agree, agree) << "whichever is called a";
  return agree;
}

TEST(Compare, TheToleranceGrowsWithTheValueAndWithTheLargestOne) {
  EXPECT_TRUE(agree({100}, {101}));
  EXPECT_FALSE(agree({100}, {102}));
  EXPECT_TRUE(agree({0, 100}, {0.009F, 100}));
  EXPECT_FALSE(agree({0, 100}, {0.011F, 100}));
  EXPECT_TRUE(agree({0, -100}, {0.009F, -100}));
  EXPECT_FALSE(agree({0, 1}, {0.009F, 1}));
  EXPECT_TRUE(agree({0}, {1e-6F})) << "nothing but rounding errors";
  EXPECT_FALSE(agree({0}, {2e-6F}));
}

TEST(Compare, WhoExaggeratesOneValueGainsNothingForIt) {
  EXPECT_FALSE(agree({1, 2}, {1, 1e30F}));
  EXPECT_FALSE(agree({1, 2}, {9, 1e6F}));
}

TEST(Compare, WhatIsNotFiniteAgreesWithItselfOnly) {
  const float nan = std::numeric_limits<float>::quiet_NaN();
  const float infinity = std::numeric_limits<float>::infinity();
  for (const float value : {nan, infinity, -infinity}) {
    EXPECT_TRUE(agree({0, value}, {1e-7F, value}));
    EXPECT_FALSE(agree({0, 1}, {0, value}));
    EXPECT_FALSE(agree({0, value}, {1, value}));
  }
  EXPECT_TRUE(agree({nan}, {-nan})) << "processors give their own sign to it";
  EXPECT_FALSE(agree({infinity}, {-infinity}));
  EXPECT_FALSE(agree({infinity}, {nan}));
  EXPECT_THAT(compare(floats({0, nan}), floats({0, 1})).text,
              HasSubstr("element 1 of 2 is nan against 1"));
}

TEST(Compare, OtherSizesAndWhatIsNoFloatsDiffer) {
  EXPECT_FALSE(compare(floats({1}), floats({1, 2})).agree);
  EXPECT_FALSE(compare(Blob::copy_of("abc"), Blob::copy_of("abd")).agree);
  EXPECT_TRUE(compare(Blob(), Blob()).agree);
}

TEST(Compare, BytesMayStandAnywhere) {
  const std::vector<float> values{1, 2, 3};
  std::string text(1 + values.size() * sizeof(float), '\0');
  std::memcpy(text.data() + 1, values.data(), values.size() * sizeof(float));
  const Blob shifted = Blob::of(text).slice(1, values.size() * sizeof(float));
  const auto result = compare(shifted, floats(values));
  EXPECT_TRUE(result.agree);
  EXPECT_EQ(result.largest, 0);
}

}  // namespace
}  // namespace hyps::voting::testing
