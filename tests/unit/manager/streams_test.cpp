// Plans and copies follow the load.
#include <gmock/gmock.h>

#include "tests/unit/manager/world.hpp"

namespace hyps::manager::testing {
namespace {

class Streams : public ::testing::Test {
 protected:
  void begin(const partition::Plan& plan) {
    world.truth.workers = {worker("w1", 100), worker("w2", 100), worker("w3", 100)};
    world.deploy_planned(plan);
    world.send(Connected{});
    world.pass(3000);
    report(false);
  }
  // Returns the plans that the manager starts to make.
  std::vector<PrepareModel> report(bool is_streaming) {
    world.all.clear();
    for (ModelRecord& model : world.truth.models) {
      model.spec = spec;
      world.report_of(model.name.text).is_streaming = is_streaming;
    }
    world.settle(world.show());
    return effects_of<PrepareModel>(world.all);
  }
  std::size_t routes() { return world.model_named("m").routes.size(); }

  World world;
  protocol::ModelSpec spec;
};

TEST_F(Streams, AnUncutNetworkIsCopiedWithoutANewPlan) {
  begin(chain("m", 1, 60));
  EXPECT_EQ(routes(), 3U);
  EXPECT_TRUE(report(true).empty());
  EXPECT_EQ(routes(), 9U);
  report(false);
  EXPECT_EQ(routes(), 3U);
}

TEST_F(Streams, CopiesMakeRoomForAnotherModel) {
  begin(chain("m", 1, 60));
  report(true);
  world.deploy_planned(chain("other", 1, 60));
  report(true);
  EXPECT_EQ(world.model_named("other").state, protocol::ModelState::ready);
  EXPECT_EQ(routes(), 6U);
}

TEST_F(Streams, EachWorkerOfAPipelinesStageGetsTheTinyStepsNextToIt) {
  partition::Plan plan = chain("m", 3, 60);
  plan.objective = partition::Objective::throughput;
  auto& parts = plan.partitions;
  parts[1].inputs = parts[0].inputs;
  parts[0].outputs = {{partition::kPictureTensor, cnn::DType::f32, {8}}};
  parts[2].safe_zone = true;
  parts[3].cost = {1, 4, 1};
  parts[3].outputs[0].shape = {100'000};  // Even large outputs are postprocessed in place.
  parts[4].inputs = parts[3].outputs;
  begin(plan);
  report(true);
  std::map<std::string, std::vector<WorkerId>> workers;
  for (const Route& route : world.model_named("m").routes)
    workers[route.partition.text].push_back(route.worker);
  EXPECT_EQ(workers["v1"].size() + workers["v2"].size(), 3U);
  for (const auto& [step, stage] : {std::pair{"ingest", "v1"}, {"v3", "v2"}, {"report", "v3"}})
    EXPECT_THAT(workers[step], ::testing::IsSupersetOf(workers[stage])) << step;
}

TEST_F(Streams, ACutNetworkIsPlannedOnceForThroughput) {
  begin(chain("m", 2, 60));
  const auto orders = report(true);
  ASSERT_EQ(orders.size(), 1U);
  EXPECT_EQ(orders[0].wanted_objective, "throughput");
  world.send(PrepareFailed{orders[0].work, PrepareFailed::Cause::running, "no better"});
  EXPECT_TRUE(report(true).empty());
}

TEST_F(Streams, OneBadMeasurementDoesNotKeepAStreamFromItsPlan) {
  begin(chain("m", 2, 60));
  world.settle(world.pass(1000));
  std::vector<PrepareModel> orders = report(true);
  std::vector<int> seconds;
  for (int second = 0; second < 7200; ++second) {
    if (!orders.empty()) {
      seconds.push_back(second);
      world.send(PrepareFailed{orders[0].work, PrepareFailed::Cause::running, "no better"});
    }
    orders = effects_of<PrepareModel>(world.pass(1000));
  }
  EXPECT_THAT(seconds, ::testing::ElementsAre(0, 60, 180));
}

TEST_F(Streams, AStreamReplacesThePreparationOfAPlanForSingleImages) {
  begin(chain("m", 2, 60));
  world.truth.workers.push_back(worker("w4", 100));
  report(false);
  const PrepareModel outdated = effects_of<PrepareModel>(world.pass(60'000)).at(0);
  EXPECT_EQ(outdated.wanted_objective, "latency");
  EXPECT_EQ(report(true).at(0).wanted_objective, "throughput");
  EXPECT_TRUE(report(true).empty());
  EXPECT_TRUE(published<SetPlan>(world.send(Prepared{outdated.work, "{}", {}})).empty());
}

TEST_F(Streams, ThePlannerLearnsWhereTheHubRuns) {
  begin(chain("m", 2, 60));
  world.truth.hub = {.machine = "pi1", .cores = 4};
  const auto devices = report(true).at(0).devices;
  ASSERT_EQ(devices.size(), 3U);
  EXPECT_EQ(devices[0].hub.machine, "pi1");
  EXPECT_EQ(devices[0].hub.cores, 4);
}

TEST_F(Streams, AnExplicitObjectiveIsKept) {
  spec.objective = "latency";
  begin(chain("m", 2, 60));
  EXPECT_TRUE(report(true).empty());
  EXPECT_EQ(routes(), 4U);
}

TEST_F(Streams, ConstraintsApplyWhenTheDevicesChange) {
  spec.strategy = "runs";
  begin(chain("m", 2, 60));
  spec.plan_json = world.model_named("m").plan_json;
  world.truth.workers.push_back(worker("w4", 100));
  report(false);
  const auto orders = effects_of<PrepareModel>(world.pass(60'000));
  ASSERT_EQ(orders.size(), 1U);
  EXPECT_EQ(orders[0].spec.strategy, "runs");
}

TEST(ReturningWorker, GetsItsTileBack) {
  partition::Plan plan = chain("m", 2, 10);
  for (const int i : {0, 1}) {
    auto& tile = plan.partitions.at(static_cast<std::size_t>(i) + 1);
    tile.kind = partition::Kind::tile;
    tile.slice_index = i;
    tile.slice_count = 2;
  }
  const planning::Device a{.id = WorkerId("a"), .memory_bytes = 100, .safe_zone = true};
  const planning::Device b{.id = WorkerId("b"), .memory_bytes = 100, .safe_zone = true};
  const Routing during = route(plan, {}, {a}, {}, 1);
  const Routing after = route(plan, during.routes, {a, b}, {}, 10);
  EXPECT_NE(after.routes.at(1).worker, after.routes.at(2).worker);
  EXPECT_EQ(route(plan, after.routes, {a, b}, {}, 20), after);
}

}  // namespace
}  // namespace hyps::manager::testing
