// The headers that most tests include, with the templates of the most common assertions.
#pragma once

#include <gmock/gmock.h>

#include <random>

#include "deploy/compiler/precompiled.hpp"

namespace hyps::precompiled {

template <typename T>
void use_assertions_on(const T& value) {
  EXPECT_EQ(value, value) << value;
  EXPECT_NE(value, value);
  EXPECT_LT(value, value);
  EXPECT_LE(value, value);
  EXPECT_GT(value, value);
  EXPECT_GE(value, value);
  EXPECT_EQ(nlohmann::json(), value);
  EXPECT_EQ(std::vector<T>(), std::vector<T>());
}

inline void use_assertions(const std::string& text) {
  use_assertions_on(text);
  use_assertions_on(nlohmann::json());
  use_assertions_on(std::int64_t());
  use_assertions_on(std::size_t());
  use_assertions_on(0);
  use_assertions_on(0.0);
  EXPECT_THAT(text, testing::HasSubstr(""));
  EXPECT_THAT(text, testing::Not(testing::HasSubstr(text)));
  EXPECT_THAT(std::vector{text}, testing::ElementsAre(""));
  EXPECT_THAT(std::vector{text}, testing::IsEmpty());
}

}  // namespace hyps::precompiled
