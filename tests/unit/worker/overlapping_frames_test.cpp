// When a second frame may begin, and how it then runs.
#include <gmock/gmock.h>

#include "services/worker/pairing.hpp"
#include "tests/unit/worker/world.hpp"

namespace hyps::worker::testing {
namespace {

using ::testing::IsEmpty;

constexpr const char* kFused = "ingest+v01+report";

class OverlappingFrames : public ::testing::Test {
 protected:
  // The budget leaves `spare` bytes beside the tasks' buffers and the partitions.
  void start(std::uint64_t spare, bool gains_from_batches = false) {
    const Needs needs{
        .weights = 200, .streamable = 200, .activations = 300, .inputs = 60, .outputs = 40};
    CoreConfig settings = config(1000 + 20 + needs.weights + needs.activations + spare);
    settings.info.max_batch = 8;
    settings.overlaps_frames = true;
    world_ = std::make_unique<World>(settings);
    world_->send(Connected{});
    world_->assign({assigned("ingest"), assigned("v01"), assigned("report")});
    for (const Fetch& fetch : effects_of<Fetch>(world_->all)) world_->send(Fetched{fetch.serial});
    for (std::size_t i = 0; i < 3; ++i) {
      const Load load = effects_of<Load>(world_->all).at(i);
      const bool is_network = load.partition.partition.text == "v01";
      world_->send(Loaded{load.serial, 9, 5, is_network ? needs : Needs(),
                          is_network && gains_from_batches});
    }
  }
  std::vector<Compute> give(const std::string& job, const std::string& partition = kFused) {
    world_->run(partition, {ref("x", "jpeg")}, 1, job);
    return checked(world_->tensor(partition, "x", "jpeg", 1, job));
  }
  std::vector<Compute> checked(const Effects& effects) {
    EXPECT_EQ(world_->core.broken_invariant(), "");
    return effects_of<Compute>(effects);
  }

  std::unique_ptr<World> world_;
};

TEST_F(OverlappingFrames, TwoRunAtATimeAndMayFinishInEitherOrder) {
  start(600);
  const Compute first = give("a").at(0);
  const Compute second = give("b").at(0);
  EXPECT_FALSE(first.is_second);
  EXPECT_TRUE(second.is_second && second.has_room_for_twin);
  EXPECT_THAT(give("c"), IsEmpty());
  EXPECT_EQ(world_->core.held_bytes(), 3 * 4);
  const Compute third = checked(world_->computed(second, "r")).at(0);
  EXPECT_TRUE(third.is_second);
  EXPECT_EQ(world_->core.held_bytes(), 2 * 4 + 1);
  world_->send(ComputeFailed{first.items[0].task, protocol::FailureCode::bad_input, "no image"});
  world_->computed(third, "r");
  EXPECT_EQ(world_->core.held_bytes(), 2);
  EXPECT_FALSE(give("d").at(0).is_second);
}

TEST_F(OverlappingFrames, StayWithinTheMemory) {
  start(599);
  give("a");
  EXPECT_FALSE(give("b").at(0).has_room_for_twin);
  start(99);
  give("a");
  EXPECT_THAT(give("b"), IsEmpty());
}

TEST_F(OverlappingFrames, DoNotOvertakeOtherTasks) {
  start(600);
  const Compute first = give("a").at(0);
  EXPECT_THAT(give("b", "v01"), IsEmpty());
  EXPECT_THAT(give("c"), IsEmpty());
  const auto next = checked(world_->computed(first));
  ASSERT_EQ(next.size(), 1);
  EXPECT_EQ(next[0].items[0].job, JobId("b"));
}

TEST_F(OverlappingFrames, LeaveRoomForBatches) {
  start(600, /*gains_from_batches=*/true);
  give("a");
  EXPECT_THAT(give("b"), IsEmpty());
}

// The number of frames that ran side by side.
int run_frames(Pairing& pairing, int frames, std::uint64_t side_by_side_us) {
  int side_by_side = 0;
  for (int i = 0; i < frames; ++i) {
    side_by_side += pairing.is_side_by_side() ? 1 : 0;
    pairing.note(pairing.is_side_by_side() ? side_by_side_us : 1000);
  }
  return side_by_side;
}

TEST(Pairing, FollowsTheFasterWayAndTriesTheOtherRarely) {
  Pairing pairing;
  EXPECT_EQ(run_frames(pairing, 1024, 900), 1024 - 16);
  EXPECT_EQ(run_frames(pairing, 1024, 1100), 16);
  EXPECT_EQ(run_frames(pairing, 1024, 990), 16);
}

}  // namespace
}  // namespace hyps::worker::testing
