// A split model starts with the stream's plan, and returns to it with its weights in place.
#include <gtest/gtest.h>

#include "common/model/zoo/zoo.hpp"
#include "common/plan/partition/shortcuts.hpp"
#include "services/manager/plan_choice.hpp"
#include "tests/unit/manager/world.hpp"

namespace hyps::manager::testing {
namespace {

using partition::Objective;

BuildOrder order_for_three(std::int64_t memory) {
  BuildOrder order;
  order.model = ModelName("net");
  order.expects_stream = true;
  for (const char* id : {"w1", "w2", "w3"})
    order.devices.push_back({.id = WorkerId(id), .memory_bytes = memory, .safe_zone = true});
  return order;
}

partition::Plan chosen_for(const BuildOrder& order) {
  static const cnn::Graph kGraph = zoo::make("resnet18", 1).value();
  return std::get<partition::Plan>(choose_plan(kGraph, false, order));
}

TEST(FirstPlan, IsForAStreamIfTheModelIsSplitAndFollowsItsLoad) {
  BuildOrder small = order_for_three(40 << 20);
  EXPECT_EQ(chosen_for(small).objective, Objective::throughput);
  small.expects_stream = false;
  EXPECT_EQ(chosen_for(small).objective, Objective::latency);

  BuildOrder large = order_for_three(1 << 30);
  for (planning::Device& device : large.devices) device.gflops = 1000;
  EXPECT_TRUE(partition::is_fusable(chosen_for(large)));
  EXPECT_EQ(chosen_for(large).objective, Objective::latency);
}

TEST(FirstPlan, IgnoresThatItsUploadHasSlowedTheHubsMachine) {
  BuildOrder order = order_for_three(40 << 20);
  for (planning::Device& device : order.devices) {
    device.machine = device.id.text;
    device.hub = {.link_rate = 125e6, .machine = "w1"};
    device.sending_rate = 125e6;
  }
  const PlanId undisturbed = chosen_for(order).id();
  order.devices[0].slowdown = 4;
  EXPECT_EQ(chosen_for(order).id(), undisturbed);
  std::swap(order.devices[0].slowdown, order.devices[1].slowdown);
  EXPECT_NE(chosen_for(order).id(), undisturbed);
}

TEST(FirstPlan, ServesTheNextStreamUnlessAnotherIsFaster) {
  BuildOrder order = order_for_three(40 << 20);
  partition::Plan former = chosen_for(order);
  ++former.threshold.value;
  order.expects_stream = false;
  order.running = {.plan_json = partition::to_json(chosen_for(order)),
                   .routes = {},
                   .former_stream_json = partition::to_json(former)};
  order.wanted_objective = "throughput";
  EXPECT_EQ(chosen_for(order).id(), former.id());
  for (planning::Device& device : order.devices) device.gflops = 10;
  order.devices[0].slowdown = 1.45;
  EXPECT_EQ(chosen_for(order).id(), former.id());
  for (planning::Device& device : order.devices) device.memory_bytes = 1 << 30;
  EXPECT_TRUE(partition::is_fusable(chosen_for(order)));
}

TEST(FirstPlan, ServesTheNextStreamEvenIfTheRunningPlanIsAsFast) {
  BuildOrder order = order_for_three(30 << 20);
  order.devices.pop_back();
  const partition::Plan former = chosen_for(order);
  partition::Plan running = former;
  running.objective = Objective::latency;
  order.running = {.plan_json = partition::to_json(running), .routes = {}};
  for (const auto& [name, worker] : planning::place(former, order.devices, {}, {}).worker_of)
    order.running.routes.push_back({name, worker, 1});
  order.expects_stream = false;
  order.wanted_objective = "throughput";
  EXPECT_THROW(chosen_for(order), std::bad_variant_access);
  order.running.former_stream_json = partition::to_json(former);
  EXPECT_EQ(chosen_for(order).id(), former.id());
}

class ReturningStream : public ::testing::Test {
 protected:
  void SetUp() override {
    stream_plan.objective = Objective::throughput;
    world.truth.workers = {worker("w1", 100), worker("w2", 100), worker("w3", 100)};
    world.deploy("m");
    world.start();
    EXPECT_TRUE(latest_order().expects_stream);
    answer_with(stream_plan);
  }
  PrepareModel latest_order() { return effects_of<PrepareModel>(world.all).back(); }
  void answer_with(const partition::Plan& plan) {
    const Effects offer = world.send(Prepared{latest_order().work, partition::to_json(plan), {}});
    world.model_named("m").routes.clear();
    world.settle(offer);
  }

  World world;
  partition::Plan stream_plan = chain("m", 2, 60);
};

TEST_F(ReturningStream, FindsItsFormerPlanOnItsFormerWorkers) {
  // These are not the workers that a new placement would choose.
  ModelRecord& model = world.model_named("m");
  for (Route& route : model.routes) {
    if (route.worker.text != "w3") route.worker.text = route.worker.text == "w1" ? "w2" : "w1";
  }
  world.pass(5000);
  world.settle(world.show());
  const auto placement = world.placement("m");

  EXPECT_TRUE(effects_of<PrepareModel>(world.pass(50'000)).empty());
  EXPECT_EQ(effects_of<PrepareModel>(world.pass(6000)).at(0).wanted_objective, "latency");
  answer_with(chain("m", 3, 40));

  world.report_of("m").is_streaming = true;
  world.show();
  EXPECT_EQ(latest_order().running.former_stream_json, partition::to_json(stream_plan));
  answer_with(stream_plan);
  EXPECT_EQ(world.placement("m"), placement);
}

}  // namespace
}  // namespace hyps::manager::testing
