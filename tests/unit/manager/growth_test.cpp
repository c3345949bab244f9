// How the manager's work grows with the number of models. Allocations stand in for its time.
#include <gtest/gtest.h>

#include <cstdlib>

#include "tests/unit/manager/world.hpp"

namespace {
thread_local std::size_t allocations = 0;
}  // namespace

// These are not inlined, because the compiler would take malloc and delete for a mismatch.
[[gnu::noinline]] void* operator new(std::size_t bytes) {
  ++allocations;
  return std::malloc(bytes);
}
[[gnu::noinline]] void* operator new(std::size_t bytes, const std::nothrow_t&) noexcept {
  return operator new(bytes);
}
[[gnu::noinline]] void operator delete(void* memory) noexcept { std::free(memory); }
[[gnu::noinline]] void operator delete(void* memory, std::size_t) noexcept { std::free(memory); }

namespace hyps::manager::testing {
namespace {

std::size_t allocations_for_a_change(int models) {
  World world;
  world.truth.workers = {worker("w1", 100'000), worker("w2", 100'000)};
  for (int i = 0; i < models; ++i) world.deploy_planned(chain("m" + std::to_string(i), 2, 40));
  world.start();
  world.settle(world.all);
  const std::size_t before = allocations;
  world.show();
  return allocations - before;
}

TEST(ManagerGrowth, IsLinearInTheModels) {
  const std::size_t for_eight = allocations_for_a_change(8);
  EXPECT_GT(for_eight, 0U);
  EXPECT_LE(allocations_for_a_change(64), 9 * for_eight);
}

}  // namespace
}  // namespace hyps::manager::testing
