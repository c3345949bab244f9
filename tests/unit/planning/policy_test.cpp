#include "common/plan/planning/policy.hpp"

#include <gtest/gtest.h>

#include "common/plan/partition/shortcuts.hpp"

namespace hyps::planning {
namespace {

using partition::Kind;
using partition::Objective;

partition::Plan chain(int stages, Objective objective) {
  partition::Plan plan;
  plan.objective = objective;
  plan.partitions.resize(static_cast<std::size_t>(stages) + 2);
  for (partition::Partition& part : plan.partitions) part.kind = Kind::vertical;
  plan.partitions.front().kind = Kind::ingest;
  plan.partitions.back().kind = Kind::report;
  return plan;
}

bool has_copies(int stages, Objective objective, const Deployment& deployment = {}) {
  return policy_for(chain(stages, objective), deployment).has_copies;
}

TEST(Policy, ASplitNetworkIsCopiedOnlyByAnAutomaticPlanForThroughput) {
  EXPECT_TRUE(has_copies(2, Objective::throughput));
  EXPECT_FALSE(has_copies(2, Objective::latency, {.serves_stream = true}));
  EXPECT_FALSE(has_copies(2, Objective::throughput, {.has_manual_cuts = true}));
  EXPECT_FALSE(has_copies(2, Objective::throughput, {.has_constraints = true}));
}

TEST(Policy, AnUncutNetworkIsCopiedForAnyStream) {
  EXPECT_FALSE(has_copies(1, Objective::latency));
  EXPECT_TRUE(has_copies(1, Objective::latency, {.serves_stream = true}));
  EXPECT_TRUE(has_copies(1, Objective::throughput, {.has_manual_cuts = true}));
  EXPECT_FALSE(has_copies(1, Objective::throughput, {.has_constraints = true}));
}

TEST(Policy, VotedPartitionsAreCopiedToo) {
  partition::Plan plan = chain(2, Objective::throughput);
  partition::replicate(plan, {.replicas = 3, .quorum = 2});
  EXPECT_TRUE(policy_for(plan).has_copies);
}

TEST(Policy, AWorkerThatCannotDecodeLeavesTheSafeZoneOfANetworkThatDoes) {
  partition::Plan plan = chain(2, Objective::latency);
  Device group{.id = WorkerId("group"), .safe_zone = true};
  group.runs_regions = false;
  EXPECT_TRUE(policy_for(plan).restrict({group})[0].safe_zone);
  plan.partitions[1].inputs = {{partition::kImageTensor, cnn::DType::u8, {}}};
  EXPECT_FALSE(policy_for(plan).restrict({group})[0].safe_zone);
  EXPECT_FALSE(may_network_decode({group}));
}

TEST(Eligibility, NamesTheFirstObstacle) {
  partition::Partition part;
  part.kind = partition::Kind::vertical;
  part.safe_zone = true;
  part.inputs = {{partition::kImageTensor, cnn::DType::u8, {}}};
  part.activation_bytes = 100;
  Device device{.id = WorkerId("w"), .memory_bytes = 99, .runs_regions = false};
  EXPECT_EQ(obstacle_to(part, device), Obstacle::zone);
  device.safe_zone = true;
  EXPECT_EQ(obstacle_to(part, device), Obstacle::nested) << "It cannot decode in a network.";
  part.name = PartitionName("ingest+v01+report");
  EXPECT_EQ(obstacle_to(part, device), Obstacle::memory) << "A fused task decodes in ingest.";
  EXPECT_TRUE(is_allowed(part, device));
  EXPECT_FALSE(is_eligible(part, device));
  device.memory_bytes = 100;
  EXPECT_TRUE(is_eligible(part, device));
  device.quarantined = true;
  EXPECT_EQ(obstacle_to(part, device), Obstacle::none);
  EXPECT_FALSE(is_allowed(part, device));
}

TEST(Decoding, StaysInIngestWhereDecodersAreCompared) {
  const std::vector<Device> devices{{.id = WorkerId("w"), .safe_zone = true}};
  EXPECT_TRUE(may_network_decode(devices));
  EXPECT_FALSE(may_network_decode(devices, {.compares_decoders = true}));
}

}  // namespace
}  // namespace hyps::planning
