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

TEST(Policy, VotedPartitionsAreCopiedOnlyForAHubThatChoosesItsVoters) {
  partition::Plan plan = chain(2, Objective::throughput);
  partition::replicate(plan, {.replicas = 3, .quorum = 2});
  EXPECT_TRUE(policy_for(plan).has_copies);
  EXPECT_FALSE(policy_for(plan, {.may_copy_votes = false}).has_copies);
}

TEST(Policy, AWorkerThatCannotDecodeLeavesTheSafeZoneOfANetworkThatDoes) {
  partition::Plan plan = chain(2, Objective::latency);
  Device old{.id = WorkerId("old"), .safe_zone = true};
  old.features.regions = false;
  EXPECT_TRUE(policy_for(plan).needs.restrict({old})[0].safe_zone);
  plan.partitions[1].inputs = {{partition::kImageTensor, cnn::DType::u8, {}}};
  EXPECT_FALSE(policy_for(plan).needs.restrict({old})[0].safe_zone);
  EXPECT_FALSE(can_all_decode({old}));
}

}  // namespace
}  // namespace hyps::planning
