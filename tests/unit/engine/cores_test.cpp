#include "common/model/engine/cores.hpp"

#include <gtest/gtest.h>

#include "common/model/engine/executor/shared_arena.hpp"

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

TEST(SharedArena, ALargeRunNeverReplacesTheSmallSpare) {
  SharedArena arenas;
  arenas.give_back(AlignedBytes(1 << 20));
  arenas.give_back(AlignedBytes(1 << 12));
  arenas.give_back(arenas.take(1 << 20));
  arenas.give_back(arenas.take(1 << 21));
  EXPECT_EQ(arenas.take(1).size(), 1U << 12);
  EXPECT_EQ(arenas.take(1).size(), 1U << 21);
}

}  // namespace
}  // namespace hyps::engine
