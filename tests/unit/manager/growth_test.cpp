// How the manager's work grows with the number of models. Allocations stand in for its time.
#include <gtest/gtest.h>

#include "tests/support/allocations/allocations.hpp"
#include "tests/unit/manager/world.hpp"

namespace hyps::manager::testing {
namespace {

std::size_t bytes_for_a_change(int models) {
  World world;
  world.truth.workers = {worker("w1", 100'000), worker("w2", 100'000)};
  for (int i = 0; i < models; ++i) world.deploy_planned(chain("m" + std::to_string(i), 2, 40));
  world.start();
  world.settle(world.all);
  return hyps::test::bytes_allocated_by([&] { world.show(); });
}

TEST(ManagerGrowth, IsLinearInTheModels) {
  const std::size_t for_eight = bytes_for_a_change(8);
  EXPECT_GT(for_eight, 0U);
  EXPECT_LE(bytes_for_a_change(64), 9 * for_eight);
}

}  // namespace
}  // namespace hyps::manager::testing
