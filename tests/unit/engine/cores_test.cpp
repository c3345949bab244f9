#include "common/engine/cores.hpp"

#include <gtest/gtest.h>

namespace hyps::engine {
namespace {

TEST(Cores, TwoRunsShareTheThreadsForAsLongAsBothLast) {
  Cores cores(5);
  std::optional<Cores::Claim> first(std::in_place, cores);
  EXPECT_EQ(first->pool().lanes(), 5);
  Cores::Claim second(cores);
  EXPECT_EQ(first->pool().lanes(), 3);
  EXPECT_EQ(second.pool().lanes(), 2);
  EXPECT_EQ(Cores::Claim(cores).pool().lanes(), 5);
  EXPECT_EQ(second.pool().lanes(), 2);
  first.reset();
  EXPECT_EQ(second.pool().lanes(), 5);
  EXPECT_EQ(Cores::Claim(cores).pool().lanes(), 3);
}

TEST(Cores, EachRunHasAtLeastItsOwnThread) {
  Cores cores(1);
  Cores::Claim first(cores);
  Cores::Claim second(cores);
  EXPECT_EQ(first.pool().lanes(), 1);
  EXPECT_EQ(second.pool().lanes(), 1);
}

}  // namespace
}  // namespace hyps::engine
