// What links carry and what else runs on a device decides who computes.
#include <gtest/gtest.h>

#include "common/plan/planning/planning.hpp"
#include "networks.hpp"

namespace hyps::planning {
namespace {

Device computer(const std::string& id, double gflops) {
  return {.id = WorkerId(id), .memory_bytes = 1 << 30, .safe_zone = true, .gflops = gflops};
}

// Who has the layers of a network that one device would best have alone.
std::string busiest(const Device& end, const Device& edge) {
  const auto plan =
      plan_for(network("squeezenet1_1"), "net", {end, edge}, partition::Objective::latency,
               Strategy::end_edge, {{}, {}, end.id, edge.id});
  EXPECT_TRUE(plan.ok());
  const partition::Partition* most = nullptr;
  for (const auto& part : plan->partitions) {
    if (most == nullptr || part.cost.flops > most->cost.flops) most = &part;
  }
  return most->worker.text;
}

TEST(Links, ASlowOneKeepsThePictureWhereItIs) {
  const Device end = computer("end", 10);
  Device edge = computer("edge", 100);
  EXPECT_EQ(busiest(end, edge), "edge");
  edge.arriving_rate = 1e4;
  edge.sending_rate = 1e6;
  EXPECT_EQ(busiest(end, edge), "end");
}

TEST(Links, ItIsTheSizeOfThePictureThatCounts) {
  Device end = computer("end", 10);
  Device edge = computer("edge", 100);
  edge.arriving_rate = 137'500;  // 3G
  edge.sending_rate = 12.5e6;
  EXPECT_EQ(busiest(end, edge), "end");
  end.picture_bytes = edge.picture_bytes = 3000;
  EXPECT_EQ(busiest(end, edge), "edge");
}

// U-Net's output is large, but a fused task does not send it.
TEST(Links, AnUncutNetworkGoesToTheDeviceWithTheLowerLatency) {
  const cnn::Graph& graph = network("unet");
  for (int gflops = 60; gflops <= 100; gflops += 5) {
    std::vector<Device> devices{computer("end", gflops / 5.0), computer("edge", gflops)};
    devices[0].arriving_rate = devices[0].sending_rate = 125e6;
    devices[1].arriving_rate = 137'500;  // 3G
    devices[1].sending_rate = 575'000;
    devices[0].picture_bytes = devices[1].picture_bytes = 164e3;
    take_map_parts(graph, devices);
    const auto plan =
        plan_for(graph, "net", devices, partition::Objective::latency, Strategy::whole);
    ASSERT_TRUE(plan.ok());
    const double placed_s = predict_latency_s(*plan, place(*plan, devices, {}, {}), devices, {});
    for (const Device& device : devices) {
      Placement together;
      for (const auto& part : plan->partitions) together.worker_of[part.name] = device.id;
      EXPECT_LE(placed_s * 0.99, predict_latency_s(*plan, together, devices, {})) << gflops;
    }
  }
}

TEST(ModelSpeeds, DecideWhereAModelIsSlowerThanOthers) {
  std::vector<Device> devices{computer("end", 10), computer("edge", 12)};
  devices[1].arriving_rate = 2e6;  // the picture takes a tenth of a second
  EXPECT_EQ(busiest(devices[0], devices[1]), "end");
  take_model_speeds({{WorkerId("end"), 2}, {WorkerId("edge"), 12}}, devices);
  EXPECT_EQ(busiest(devices[0], devices[1]), "edge");
}

TEST(ModelSpeeds, OfWhoHasNotComputedItTheOthersPartIsExpected) {
  std::vector<Device> devices{computer("a", 10), computer("b", 20), computer("c", 40)};
  devices[0].slowdown = 2;  // now; what was shown is without
  take_model_speeds({{WorkerId("a"), 5}, {WorkerId("b"), 10}}, devices);
  for (const Device& device : devices) EXPECT_DOUBLE_EQ(device.model_speed, 0.5) << device.id.text;
  take_model_speeds({}, devices);
  for (const Device& device : devices) EXPECT_EQ(device.model_speed, 1) << device.id.text;
}

TEST(Links, ABusyDeviceIsASlowOne) {
  const Device end = computer("end", 10);
  Device edge = computer("edge", 100);
  edge.slowdown = 100;
  EXPECT_EQ(busiest(end, edge), "end");
}

}  // namespace
}  // namespace hyps::planning
