// Results continue when a worker fails that no copy stands in for.
#include <gmock/gmock.h>

#include "services/manager/hub_view.hpp"
#include "tests/unit/manager/world.hpp"

namespace hyps::manager::testing {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;
using ::testing::SizeIs;

// Each worker has memory for one partition, and only w3 is spare.
class OneSpareWorker : public ::testing::Test {
 protected:
  void start() {
    world_.truth.workers = {worker("w1", 100), worker("w2", 100), worker("w3", 100)};
    world_.start();
    world_.settle(world_.all);
  }
  protocol::LatePartition request(const char* model, const char* partition) {
    return {world_.model_named(model).plan, PartitionName(partition)};
  }
  // Returns the partitions that then have two workers.
  std::vector<std::string> helped(std::vector<protocol::LatePartition> late) {
    world_.truth.late = std::move(late);
    world_.settle(world_.show());
    std::vector<std::string> names;
    for (const ModelRecord& model : world_.truth.models) {
      std::set<PartitionName> routed;
      for (const Route& route : model.routes) {
        if (!routed.insert(route.partition).second)
          names.push_back(model.name.text + "/" + route.partition.text);
      }
    }
    return names;
  }

  World world_;
};

TEST_F(OneSpareWorker, StaysWithTheMostUrgentPartition) {
  world_.deploy_planned(chain("m", 2, 60));
  start();
  EXPECT_THAT(helped({request("m", "v2")}), ElementsAre("m/v2"));
  EXPECT_THAT(helped({request("m", "v2"), request("m", "v1")}), ElementsAre("m/v2"));
  EXPECT_THAT(helped({request("m", "v1"), request("m", "v2")}), ElementsAre("m/v1"));
}

TEST_F(OneSpareWorker, GoesToTheMostUrgentModel) {
  world_.deploy_planned(chain("a", 1, 60));
  world_.deploy_planned(chain("b", 1, 60));
  start();
  EXPECT_THAT(helped({request("a", "v1")}), ::testing::Contains("a/v1"));
  const auto names = helped({request("b", "v1"), request("a", "v1")});
  EXPECT_THAT(names, ::testing::Contains("b/v1"));
  EXPECT_THAT(names, ::testing::Not(::testing::Contains("a/v1")));
}

TEST(HubView, TakesTheAvoidedWorkersOfTheLatestSnapshot) {
  const ModelName model("m");
  HubView view;
  protocol::Snapshot snapshot;
  snapshot.workers = {worker("w1", 100), worker("w2", 100)};
  snapshot.models.emplace_back().name = model;
  const auto devices_after = [&](std::uint64_t version, bool is_avoided) {
    snapshot.reports = {{model}};
    if (is_avoided) snapshot.reports[0].avoided = {WorkerId("w1")};
    snapshot.version = version;
    view.take(snapshot);
    return view.devices_with(model).size();
  };
  EXPECT_EQ(devices_after(5, true), 1U);
  EXPECT_EQ(devices_after(4, false), 1U);
  EXPECT_EQ(devices_after(6, false), 2U);
}

TEST(LostBundles, DoNotKeepANewDeploymentFromItsPlan) {
  World world;
  world.truth.workers = {worker("w1", 100)};
  const PlanId damaged = world.deploy_planned(chain("m", 1, 60)).plan;
  world.start();
  const PrepareModel repair = effects_of<PrepareModel>(world.show_damaged({damaged})).at(0);
  world.deploy("m").files[0].bytes = 11;
  world.show();
  const PrepareModel deployment =
      effects_of<PrepareModel>(
          world.send(PrepareFailed{repair.work, PrepareFailed::Cause::passing, "a file is lost"}))
          .at(0);
  EXPECT_FALSE(deployment.repairs);
  EXPECT_THAT(published<SetPlan>(world.send(Prepared{deployment.work, "{}", {}})), SizeIs(1));
}

class OneLargeWorker : public ::testing::Test {
 protected:
  static constexpr int kSettleMs = 3000;

  void SetUp() override {
    world_.truth.workers = {worker("large", 100), worker("w1", 40), worker("w2", 40)};
    world_.deploy_planned(chain("m", 1, 60));
    world_.start();
    world_.settle(world_.all);
  }
  void set_online(const std::string& id, bool is_online) {
    world_.worker_named(id).online = is_online;
    world_.settle(world_.show());
  }
  std::vector<PrepareModel> plans_begun_after(int ms) {
    return effects_of<PrepareModel>(world_.pass(ms));
  }
  void fail_planning(PrepareFailed::Cause cause) {
    world_.send(PrepareFailed{effects_of<PrepareModel>(world_.all).back().work, cause, "no plan"});
  }

  World world_;
};

TEST_F(OneLargeWorker, IsReplacedByANewPlanAfterThreeSeconds) {
  set_online("large", false);
  EXPECT_THAT(plans_begun_after(kSettleMs - 1), IsEmpty());
  const auto begun = plans_begun_after(1);
  ASSERT_THAT(begun, SizeIs(1));
  world_.settle(world_.send(Prepared{begun[0].work, partition::to_json(chain("m", 2, 30)), {}}));
  EXPECT_EQ(world_.model_named("m").state, protocol::ModelState::ready);
  EXPECT_THAT(plans_begun_after(10 * kSettleMs), IsEmpty());
}

TEST_F(OneLargeWorker, IsReplacedAsSoonAfterManyEvaluations) {
  for (int i = 0; i < 6; ++i) {
    set_online("w2", i % 2 == 1);
    ASSERT_THAT(plans_begun_after(30'000 << (i + 1)), SizeIs(1));
    fail_planning(PrepareFailed::Cause::running);
  }
  set_online("large", false);
  EXPECT_THAT(plans_begun_after(kSettleMs), SizeIs(1));
}

TEST_F(OneLargeWorker, KeepsItsPlanIfItOnlyRestarts) {
  for (int i = 0; i < 3; ++i) {
    set_online("large", false);
    EXPECT_THAT(plans_begun_after(kSettleMs - 1), IsEmpty());
    set_online("large", true);
    EXPECT_THAT(plans_begun_after(kSettleMs), IsEmpty());
  }
}

TEST_F(OneLargeWorker, CausesOneAttemptIfTheOthersAreTooSmall) {
  set_online("large", false);
  ASSERT_THAT(plans_begun_after(kSettleMs), SizeIs(1));
  fail_planning(PrepareFailed::Cause::passing);
  EXPECT_THAT(plans_begun_after(9999), IsEmpty());
  ASSERT_THAT(plans_begun_after(1), SizeIs(1)) << "a transient failure does not count";
  fail_planning(PrepareFailed::Cause::workers);
  set_online("large", true);
  set_online("large", false);
  EXPECT_THAT(plans_begun_after(1'000'000), IsEmpty());
}

TEST(TooLarge, MeansThatOnlyMemoryIsMissing) {
  const planning::Device large{.id = WorkerId("a"), .memory_bytes = 100, .safe_zone = true};
  const planning::Device small{.id = WorkerId("b"), .memory_bytes = 40, .safe_zone = true};
  const planning::Device open{.id = WorkerId("c"), .memory_bytes = 100, .safe_zone = false};
  partition::Plan plan = chain("m", 1, 60);
  EXPECT_FALSE(is_too_large(plan, {large, small}));
  EXPECT_TRUE(is_too_large(plan, {small, open}));
  EXPECT_FALSE(is_too_large(plan, {open})) << "no plan can do without the safe zone";
  partition::replicate(plan, {partition::Replication::Mode::majority, 3, 2});
  EXPECT_TRUE(is_too_large(plan, {large, small}));
  EXPECT_FALSE(is_too_large(plan, {large})) << "no plan can do without a quorum";
}

}  // namespace
}  // namespace hyps::manager::testing
