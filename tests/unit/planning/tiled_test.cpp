// When one image is computed in tiles without being asked for: if that answers it sooner.
#include <gtest/gtest.h>

#include <algorithm>
#include <map>
#include <vector>

#include "common/model/zoo/builder.hpp"
#include "common/plan/partition/banding.hpp"
#include "common/plan/partition/partition.hpp"
#include "common/plan/partition/shortcuts.hpp"
#include "common/plan/planning/planning.hpp"
#include "common/plan/planning/refine.hpp"
#include "networks.hpp"

namespace hyps::planning {
namespace {

using partition::Kind;

struct Pis {
  int count = 6;
  int safe = 6;
  double gflops = 10;
  std::string machine = {};  // of all of them
};

std::vector<Device> devices_of(const Pis& pis) {
  std::vector<Device> devices;
  devices.reserve(static_cast<std::size_t>(pis.count));
  for (int i = 0; i < pis.count; ++i) {
    devices.push_back({.id = WorkerId("w" + std::to_string(i)),
                       .memory_bytes = std::int64_t{1} << 30,
                       .safe_zone = i < pis.safe,
                       .gflops = pis.gflops,
                       .machine = pis.machine,
                       .part_of_machine = 1});
  }
  return devices;
}

const cnn::Graph& yolov2() { return network("yolov2"); }

partition::Plan plan_on(const Pis& pis) {
  auto plan = plan_for(yolov2(), "yolov2", devices_of(pis));
  EXPECT_TRUE(plan.ok()) << plan.error().message;
  return std::move(plan).value();
}

std::int64_t tiles_in(const partition::Plan& plan) {
  return std::count_if(plan.partitions.begin(), plan.partitions.end(),
                       [](const auto& part) { return part.kind == Kind::tile; });
}

double seconds(partition::Plan plan, const std::vector<Device>& devices) {
  if (!plan.partitions[0].outputs.empty()) refine(yolov2(), plan, devices);  // As it is deployed.
  return predict_latency_s(plan, place(plan, devices, {}, {}), devices, Link());
}

TEST(TiledPlan, SlowDevicesShareTheFirstLayersOfAnImage) {
  const partition::Plan plan = plan_on({});
  EXPECT_EQ(tiles_in(plan) % 6, 0);
  EXPECT_GE(tiles_in(plan), 6);
  EXPECT_EQ(plan.partitions[1].kind, Kind::tile);
  const auto one = plan_for(yolov2(), "yolov2", devices_of({.count = 1, .safe = 1}));
  ASSERT_TRUE(one.ok()) << one.error().message;
  EXPECT_LT(seconds(plan, devices_of({})), 0.8 * seconds(*one, devices_of({})));
}

TEST(TiledPlan, AFasterDeviceHasMoreRows) {
  auto devices = devices_of({.count = 4, .safe = 4});
  devices[1].gflops = 40;
  devices[2].gflops = 20;
  const auto plan = plan_for(yolov2(), "yolov2", devices, partition::Objective::latency,
                             Strategy::ftp_steal_reuse);
  ASSERT_TRUE(plan.ok()) << plan.error().message;
  ASSERT_GE(tiles_in(*plan), 2);
  std::map<std::int64_t, std::vector<double>> seconds_of;  // by group
  for (const Slot& slot : schedule_of(*plan, place(*plan, devices, {}, {}), devices, Link())) {
    const auto& part = *plan->find(slot.partition);
    if (part.kind == Kind::tile) {
      seconds_of[part.nodes.begin].push_back(slot.end_s - slot.begin_s);
    }
  }
  for (const auto& [group, seconds] : seconds_of) {
    const auto [shortest, longest] = std::minmax_element(seconds.begin(), seconds.end());
    EXPECT_LT(*longest, 1.5 * *shortest) << "they end at nearly the same time";
  }
}

TEST(TiledPlan, TheLastTilesAreStaggeredSinceTheirResultsGoToOneDevice) {
  cnn::Graph graph = yolov2();  // up to a large map, which is the answer
  const auto end = std::find_if(graph.nodes.begin(), graph.nodes.end(),
                                [](const auto& node) { return node.name == "conv12.leaky"; });
  ASSERT_NE(end, graph.nodes.end());
  graph.outputs = {graph.value(end->outputs[0])};
  graph.nodes.erase(end + 1, graph.nodes.end());
  const auto plan = plan_for(graph, "beginning", devices_of({}));
  ASSERT_TRUE(plan.ok()) << plan.error().message;
  std::map<std::int64_t, std::vector<double>> flops_of;  // by group
  for (const auto& part : plan->partitions) {
    if (part.kind != Kind::tile) continue;
    flops_of[part.nodes.begin].push_back(static_cast<double>(part.cost.flops));
  }
  ASSERT_FALSE(flops_of.empty());
  const auto& last = flops_of.rbegin()->second;
  const auto [least, most] = std::minmax_element(last.begin(), last.end());
  EXPECT_GT(*most, 1.1 * *least) << "on devices that are alike";
}

TEST(TiledPlan, SlowDevicesExchangeBordersInsteadOfComputingThemTwice) {
  const Pis slow{.gflops = 2};
  const auto plan = plan_on(slow);
  const auto one_group = plan_for(yolov2(), "yolov2", devices_of(slow),
                                  partition::Objective::latency, Strategy::ftp_steal);
  ASSERT_TRUE(one_group.ok()) << one_group.error().message;
  EXPECT_GE(tiles_in(plan), 12);
  EXPECT_LT(seconds(plan, devices_of(slow)), 0.97 * seconds(*one_group, devices_of(slow)));
}

TEST(TiledPlan, OneGroupIsAGridSinceThatIsLessToCompute) {
  for (const double gflops : {2.0, 0.0}) {
    const auto plan = plan_for(yolov2(), "yolov2", devices_of({.gflops = gflops}),
                               partition::Objective::latency, Strategy::ftp_steal);
    ASSERT_TRUE(plan.ok()) << plan.error().message;
    ASSERT_EQ(tiles_in(*plan), 6);
    const bool is_grid = partition::cell_of(plan->partitions[1]).columns.size() > 0;
    EXPECT_TRUE(is_grid) << gflops;
  }
}

TEST(TiledPlan, AGraphThatAdaptsGetsOnlyTilesOfWholeRows) {
  cnn::Graph graph = yolov2();
  graph.adapts = true;
  for (const Strategy strategy : {Strategy::automatic, Strategy::ftp_steal}) {
    const auto plan =
        plan_for(graph, "yolov2", devices_of({}), partition::Objective::latency, strategy);
    ASSERT_TRUE(plan.ok()) << plan.error().message;
    ASSERT_GT(tiles_in(*plan), 0);
    for (const partition::Partition& part : plan->partitions) {
      EXPECT_FALSE(part.overlaps);
      EXPECT_TRUE(part.kind != Kind::tile || partition::cell_of(part).columns.size() == 0);
    }
  }
}

TEST(TiledPlan, CellsOfAGridAreAsLargeAsTheirDevicesAreFast) {
  auto devices = devices_of({.gflops = 2});
  for (std::size_t i = 0; i < 3; ++i) devices[i].gflops = 1.5;
  const auto plan =
      plan_for(yolov2(), "yolov2", devices, partition::Objective::latency, Strategy::ftp_steal);
  ASSERT_TRUE(plan.ok()) << plan.error().message;
  ASSERT_EQ(tiles_in(*plan), 6);
  ASSERT_GT(partition::cell_of(plan->partitions[1]).columns.size(), 0);
  std::vector<double> flops;
  for (std::size_t i = 1; i <= 6; ++i) {
    flops.push_back(static_cast<double>(plan->partitions[i].cost.flops));
  }
  std::sort(flops.begin(), flops.end());
  EXPECT_GT(flops[3], 1.15 * flops[2]);
}

TEST(TiledPlan, DevicesThatAreFasterThanTheirLinksDoNot) {
  EXPECT_EQ(tiles_in(plan_on({.gflops = 10'000})), 0);
}

std::vector<Device> on_gigabit(std::vector<Device> devices) {
  for (Device& device : devices) device.sending_rate = device.arriving_rate = 125e6;
  return devices;
}

// Like YOLO11n, it has a large input, and most of its work lies behind a skip connection.
cnn::Graph detector_with_a_light_stem() {
  zoo::Builder net("detector", 1, 640);
  zoo::Map x = net.input();
  for (const std::int64_t channels : {16, 32, 64}) {
    const zoo::Conv spec{.channels = channels, .kernel = 3, .stride = 2, .pad = 1};
    x = net.conv_norm_relu("stem" + std::to_string(channels), x, spec);
  }
  const zoo::Map skipped = x;
  for (int i = 0; i < 12; ++i) {
    x = net.conv_norm_relu("body" + std::to_string(i), x, {.channels = 64, .kernel = 3, .pad = 1});
  }
  const zoo::Map pooled = net.global_average_pool("pool", x);
  return net.finish(net.multiply("gate", skipped, pooled)).value();
}

TEST(TiledPlan, ALightStemIsNotWorthItsTransfersOnGigabit) {
  const auto plan = plan_for(detector_with_a_light_stem(), "detector", on_gigabit(devices_of({})));
  ASSERT_TRUE(plan.ok()) << plan.error().message;
  EXPECT_TRUE(partition::is_fusable(*plan));
}

// Bands of a decoded image of 608 x 608 pixels took about twice as long on emulated devices.
TEST(TiledPlan, TilesOfALargeInputClearlyGainFromDecodingIt) {
  partition::Request request;
  request.model_name = "yolov2";
  request.tiles = {{"conv1", "pool3", 6}};
  partition::Plan bands = partition::make_plan(yolov2(), request).value();
  partition::add_bands(yolov2(), bands);
  partition::Plan reading = bands;
  ASSERT_TRUE(partition::let_tiles_read(yolov2(), reading));
  const auto devices = on_gigabit(devices_of({}));
  const auto start_of_the_rest_s = [&](const partition::Plan& plan) {
    return schedule_of(plan, place(plan, devices, {}, {}), devices, Link()).at(7).begin_s;
  };
  EXPECT_GT(start_of_the_rest_s(bands), 1.5 * start_of_the_rest_s(reading));
}

TEST(Latency, ASlowProcessorLimitsATransferOnAFastLink) {
  partition::Plan plan;
  plan.partitions.resize(2);
  plan.partitions[0].name = PartitionName("v01");
  plan.partitions[0].outputs = {{"x", cnn::DType::f32, {2'500'000}}};  // 80 ms on the link
  plan.partitions[1].name = PartitionName("v02");
  plan.partitions[1].inputs = plan.partitions[0].outputs;
  const Placement placement{
      {{PartitionName("v01"), WorkerId("w0")}, {PartitionName("v02"), WorkerId("w1")}}, {}};
  const auto arrival_s = [&](double sender_gflops, double receiver_gflops, double model_speed) {
    auto devices = on_gigabit(devices_of({.count = 2}));
    devices[0].gflops = sender_gflops;
    devices[1].gflops = receiver_gflops;
    for (Device& device : devices) device.model_speed = model_speed;
    return schedule_of(plan, placement, devices, Link()).back().arrived_s;
  };
  EXPECT_NEAR(arrival_s(100, 100, 1), 0.08, 0.005);
  EXPECT_NEAR(arrival_s(10, 100, 1), 0.3, 0.005);
  EXPECT_NEAR(arrival_s(100, 10, 1), 0.3, 0.005);
  EXPECT_NEAR(arrival_s(100, 100, 0.1), 0.08, 0.005) << "a slow model does not slow transfers";
}

TEST(TiledPlan, WorkersOfOneMachineHaveNothingToShare) {
  EXPECT_EQ(tiles_in(plan_on({.machine = "laptop"})), 0);
}

TEST(TiledPlan, OnlyTheSafeZoneSeesThePicture) {
  const partition::Plan plan = plan_on({.safe = 1});
  for (const auto& part : plan.partitions) {
    EXPECT_FALSE(part.kind == Kind::tile && part.safe_zone) << part.name.text;
  }
  EXPECT_EQ(place(plan, devices_of({.safe = 1}), {}, {}).unplaced.size(), 0U);
}

TEST(TiledPlan, AStreamIsPlannedAsBefore) {
  const auto plan = plan_for(yolov2(), "yolov2", devices_of({}), partition::Objective::throughput);
  ASSERT_TRUE(plan.ok()) << plan.error().message;
  EXPECT_EQ(tiles_in(*plan), 0);
}

TEST(Speed, OfOneMachinesCoresIsTheSame) {
  partition::Plan plan;
  plan.partitions.emplace_back();
  plan.partitions[0].name = PartitionName("v01");
  plan.partitions[0].cost.flops = 10'000'000'000;
  auto devices = devices_of({.count = 3, .machine = "laptop"});
  for (Device& device : devices) device.part_of_machine = 0.25;
  devices[0].gflops = 5;  // others were busy
  Placement placement;
  placement.worker_of[PartitionName("v01")] = devices[0].id;
  EXPECT_DOUBLE_EQ(predict_latency_s(plan, placement, devices, Link()), 1);
}

TEST(Latency, SiblingsOnOneMachineWaitForItsCores) {
  partition::Plan plan;
  for (int i = 0; i < 2; ++i) {
    partition::Partition part;
    part.name = PartitionName("t01." + std::to_string(i));
    part.kind = Kind::tile;
    part.slice_index = i;
    part.slice_count = 2;
    part.cost.flops = 10'000'000'000;
    plan.partitions.push_back(part);
  }
  EXPECT_NEAR(seconds(plan, devices_of({.count = 2})), 1, 1e-9);
  EXPECT_NEAR(seconds(plan, devices_of({.count = 2, .machine = "laptop"})), 2, 1e-9);
}

TEST(Latency, ResultsOfTilesTravelWhileOthersAreComputed) {
  partition::Plan plan;
  Placement placement;
  const auto devices = devices_of({.count = 3});
  partition::Partition next;
  next.name = PartitionName("v01");
  for (int i = 0; i < 2; ++i) {
    partition::Partition part;
    part.name = PartitionName("t01." + std::to_string(i));
    part.kind = Kind::tile;
    part.slice_index = i;
    part.slice_count = 2;
    part.cost.flops = i == 0 ? 10'000'000'000 : 15'000'000'000;                 // 1 s, 1.5 s
    part.outputs = {{"x#" + std::to_string(i), cnn::DType::f32, {2'500'000}}};  // 0.8 s
    next.inputs.push_back(part.outputs[0]);
    placement.worker_of[part.name] = devices[static_cast<std::size_t>(i)].id;
    plan.partitions.push_back(part);
  }
  plan.partitions.push_back(next);
  placement.worker_of[next.name] = devices[2].id;
  EXPECT_NEAR(schedule_of(plan, placement, devices, Link()).back().arrived_s, 2.6, 0.05);
}

// Workers of 0.1.0 tell nothing of themselves.
TEST(Latency, SiblingsMayBeOnMachinesThatAreNotKnown) {
  partition::Plan plan;
  for (int i = 0; i < 2; ++i) {
    partition::Partition part;
    part.name = PartitionName("h01." + std::to_string(i));
    part.kind = Kind::horizontal;
    part.slice_index = i;
    part.slice_count = 2;
    part.cost.flops = 10'000'000'000;
    plan.partitions.push_back(part);
  }
  auto devices = devices_of({.count = 2});
  devices[1].machine = "laptop";
  Placement placement;
  placement.worker_of = {{PartitionName("h01.0"), devices[0].id},
                         {PartitionName("h01.1"), devices[1].id}};
  EXPECT_NEAR(predict_latency_s(plan, placement, devices, Link()), 1, 1e-9);
}

}  // namespace
}  // namespace hyps::planning
