#include "common/base/wrap.hpp"

#include <gtest/gtest.h>

namespace hyps {
namespace {

TEST(Wrap, IndentsFurtherLinesByTheHead) {
  EXPECT_EQ(wrapped("a: ", "one two three four", 10), "a: one two\n   three\n   four\n");
}

TEST(Wrap, KeepsLongWordsWholeAndAddsNoTrailingSpace) {
  EXPECT_EQ(wrapped("", "unbreakable a", 4), "unbreakable\na\n");
  EXPECT_EQ(wrapped("head  ", ""), "head\n");
}

}  // namespace
}  // namespace hyps
