// A task borrows memory if its image needs more than a quarter of the budget.
#include <gmock/gmock.h>

#include "tests/unit/worker/world.hpp"

namespace hyps::worker::testing {
namespace {

class Loans : public ::testing::Test {
 protected:
  static constexpr std::uint64_t kMb = 1U << 20U;
  static constexpr const char* kTask = "ingest+v01+report";

  // The worker has 256 MB, of which the buffers, the steps and the activations take 16.
  void start(std::uint64_t weights) {
    CoreConfig settings = config(256 * kMb);
    settings.limits.bytes = 4 * kMb;
    settings.overlaps_frames = true;
    world_ = std::make_unique<World>(settings);
    world_->send(Connected{});
    world_->assign({assigned("ingest", kMb), assigned("v01"), assigned("report", kMb)});
    for (const Fetch& fetch : effects_of<Fetch>(world_->all)) world_->send(Fetched{fetch.serial});
    const Needs needs{.weights = weights, .streamable = weights, .activations = 10 * kMb};
    for (std::size_t i = 0; i < 3; ++i) {
      const Load load = effects_of<Load>(world_->all).at(i);
      world_->send(
          Loaded{load.serial, 9, 5, load.partition.partition.text == "v01" ? needs : Needs()});
    }
  }
  Effects give(const std::string& job) {
    world_->run(kTask, {ref("x", "heic")}, 1, job);
    return world_->tensor(kTask, "x", "heic", 1, job);
  }
  // Fails the Compute among the effects for lack of memory.
  Effects run_out(const Effects& effects) {
    const TaskId task = compute_in(effects).items.at(0).task;
    Effects next = world_->send(ComputeFailed{task, protocol::FailureCode::no_memory, "too large"});
    EXPECT_EQ(world_->core.broken_invariant(), "");
    return next;
  }
  static Compute compute_in(const Effects& effects) { return effects_of<Compute>(effects).at(0); }

  std::unique_ptr<World> world_;
};

TEST_F(Loans, TakeUnusedMemoryFirstAndThenThatOfTheWeights) {
  start(100 * kMb);
  const Effects spare = run_out(give("a"));
  EXPECT_EQ(compute_in(spare).borrowed_bytes, 140 * kMb);
  EXPECT_TRUE(effects_of<Retain>(spare).empty());

  const Effects all = run_out(spare);
  EXPECT_EQ(compute_in(all).borrowed_bytes, 240 * kMb);
  EXPECT_EQ(effects_of<Retain>(all).at(0).bytes, 0U);
  EXPECT_TRUE(published<protocol::TaskFailure>(world_->all).empty());

  const Effects end = run_out(all);
  EXPECT_EQ(published<protocol::TaskFailure>(end).size(), 1U);
  EXPECT_EQ(effects_of<Retain>(end).at(0).bytes, 100 * kMb);
}

TEST_F(Loans, AreReturnedToTheWeightsAfterASuccess) {
  start(200 * kMb);
  const Compute compute = compute_in(run_out(give("a")));
  EXPECT_EQ(compute.borrowed_bytes, 240 * kMb) << "the unused memory is less than a quarter";
  EXPECT_EQ(effects_of<Retain>(world_->computed(compute)).at(0).bytes, 200 * kMb);
  EXPECT_EQ(compute_in(give("b")).borrowed_bytes, 0);
}

TEST_F(Loans, NeverOverlapWithAnotherFrame) {
  start(10 * kMb);
  const Effects first = give("a");
  const Compute second = compute_in(give("b"));
  EXPECT_TRUE(effects_of<Compute>(run_out(first)).empty());
  const Compute again = compute_in(world_->computed(second));
  EXPECT_GT(again.borrowed_bytes, 0);
  EXPECT_TRUE(effects_of<Compute>(give("c")).empty());
  EXPECT_EQ(compute_in(world_->computed(again)).items.at(0).job, JobId("c"));
}

}  // namespace
}  // namespace hyps::worker::testing
