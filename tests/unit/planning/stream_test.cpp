// Streams through a model that no device can hold.
#include "common/plan/planning/stream.hpp"

#include <gmock/gmock.h>

#include "common/base/random.hpp"
#include "common/plan/partition/shortcuts.hpp"
#include "common/plan/planning/copies.hpp"
#include "common/plan/planning/estimator.hpp"
#include "common/plan/planning/policy.hpp"
#include "common/plan/planning/refine.hpp"
#include "common/plan/planning/replicas.hpp"
#include "common/plan/planning/stream_model.hpp"
#include "common/plan/planning/tuning.hpp"
#include "common/vision/image/placement.hpp"
#include "networks.hpp"

namespace hyps::planning {
namespace {

using Mode = partition::Replication::Mode;

class SplitStream : public testing::Test {
 protected:
  SplitStream() {
    for (int i = 1; i <= 6; ++i) {
      devices_.push_back({.id = WorkerId("w" + std::to_string(i)),
                          .memory_bytes = 40 * kMega,
                          .safe_zone = true,
                          .gflops = 20,
                          .sending_rate = 117e6,
                          .hub = {.disk_rate = tuning::kCardWriteRate}});
    }
  }
  StreamForecast deploy(int replicas = 1, Mode mode = Mode::majority) {
    Wishes wishes;
    wishes.replication = {mode, replicas, replicas / 2 + 1};
    plan_ = plan_for(graph_, "m", devices_, partition::Objective::throughput, Strategy::automatic,
                     wishes)
                .value();
    partition::replicate(plan_, wishes.replication);
    finish(graph_, plan_, devices_);
    return forecast_stream(plan_, place_alone(plan_, devices_), devices_);
  }

  const cnn::Graph& graph_ = network("resnet18");
  const double alone_s_ = (static_cast<double>(cnn::cost_of(graph_).flops) + 1e9) / 20e9;
  std::vector<Device> devices_;
  partition::Plan plan_;
};

TEST_F(SplitStream, NoiseInTheSpeedsDoesNotChangeTheCheckpoints) {
  Random random(1);
  const double usual = deploy().checkpoint_bytes;
  for (int round = 0; round < 5; ++round) {
    for (Device& device : devices_) device.gflops = random.uniform(17, 23);
    const StreamForecast stream = deploy();
    EXPECT_GT(alone_s_ / stream.interval_s, 4.2);
    EXPECT_NEAR(stream.checkpoint_bytes, usual, usual / 4);
  }
}

TEST_F(SplitStream, NoiseInTheSpeedsDoesNotChangeTheCuts) {
  deploy();
  const PlanId usual = plan_.id();
  devices_[0].gflops = 15;
  devices_[1].gflops = 16;
  devices_[5].gflops = 26;
  deploy();
  EXPECT_EQ(plan_.id(), usual);
}

TEST_F(SplitStream, OnlySimilarDevicesCountAsEqual) {
  devices_[0].gflops = 9;
  devices_[1].gflops = 16;
  model_for_stream(graph_, devices_);
  EXPECT_DOUBLE_EQ(gflops_of(devices_[0]), 9);
  EXPECT_DOUBLE_EQ(gflops_of(devices_[1]), 20);
}

TEST_F(SplitStream, ALayerThatWinogradComputesCountsLessThanAnEqualOneWithAStride) {
  const cnn::Graph& graph = network("resnet50");
  const std::vector<double> work = work_before_nodes(graph);
  std::map<bool, double> times;  // Both layers turn 128 channels into 128 of 28 x 28 pixels.
  for (std::size_t i = 0; i < graph.nodes.size(); ++i) {
    const cnn::Node& node = graph.nodes[i];
    if (node.op == "Conv" && graph.weights.at(node.inputs[1]).shape == cnn::Shape{128, 128, 3, 3})
      times[graph.value(node.inputs[0]).shape[2] == 56] = work[i + 1] - work[i];
  }
  EXPECT_NEAR(times.at(false) / times.at(true), 0.37, 0.02);
  const cnn::Cost all = cnn::cost_of(graph);
  EXPECT_NEAR(work.back() / static_cast<double>(all.flops + 10 * all.weight_bytes), 1, 1e-9);
}

// At the assumed 100 Mbit/s, the hub's link limits every cut of this chain equally.
TEST_F(SplitStream, StagesAreBalancedBeforeTheLinksAreMeasured) {
  cnn::Graph chain;
  chain.inputs = {{"0", cnn::DType::f32, {1, 64, 1024}}};
  for (int i = 1; i <= 24; ++i) {
    const std::string name = std::to_string(i);
    chain.weights.emplace("w" + name,
                          cnn::Tensor::floats({1024, 1024}, std::vector<float>(kMega, 1)));
    chain.nodes.push_back({"MatMul", name, {std::to_string(i - 1), "w" + name}, {name}, {}});
  }
  chain.outputs = {{"24", cnn::DType::f32, {}}};
  ASSERT_TRUE(cnn::infer_shapes(chain).ok());
  for (Device& device : devices_) {
    device.memory_bytes = 46 * kMega;
    device.gflops = 80;
    device.picture_bytes = 1000;
    device.sending_rate = 0;
  }
  const auto plan = plan_for(chain, "m", devices_, partition::Objective::throughput).value();
  std::vector<std::int64_t> layers;
  for (const partition::Partition& part : plan.partitions) {
    if (partition::has_layers(part.kind)) layers.push_back(part.nodes.end - part.nodes.begin);
  }
  EXPECT_THAT(layers, testing::ElementsAre(8, 8, 8));
}

TEST_F(SplitStream, ThreeReplicasUseAllDevices) {
  EXPECT_THAT(alone_s_ / deploy(3, Mode::all).interval_s,
              testing::AllOf(testing::Gt(1.4), testing::Le(2.0)));
}

TEST_F(SplitStream, AQuorumOfThreeReplicasCostsTwoRuns) {
  EXPECT_THAT(alone_s_ / deploy(3).interval_s, testing::AllOf(testing::Gt(2.2), testing::Le(3.0)));
}

TEST_F(SplitStream, ReservesNeedNoMemoryAndPairsUseAllDevices) {
  devices_.resize(4);
  EXPECT_GT(alone_s_ / deploy(3).interval_s, 1.2);
  const Placement all = place_alone(plan_, devices_);
  const Placement regular = without_reserves(plan_, all, devices_);
  EXPECT_NE(regular.copies, all.copies);
  std::set<WorkerId> used;
  for (const auto& part : plan_.partitions) {
    if (!partition::has_layers(part.kind)) continue;
    EXPECT_GE(holders_of(all, part.name).size(), 3U) << part.name.text;
    const auto holders = holders_of(regular, part.name);
    EXPECT_GE(holders.size(), 2U) << part.name.text;
    used.insert(holders.begin(), holders.end());
  }
  EXPECT_EQ(used.size(), 4U);
}

TEST_F(SplitStream, CopiesGiveNoMachineASecondVote) {
  for (std::size_t i = 0; i < devices_.size(); ++i) {
    devices_[i].memory_bytes = 256 * kMega;
    devices_[i].machine = std::to_string(i % 4);
  }
  deploy(3);
  EXPECT_EQ(place_alone(plan_, devices_).copies.at(PartitionName("v01")).size(), 3U);
}

TEST_F(SplitStream, CheckpointsAreWrittenOnlyIfJobsAreSlow) {
  for (Device& device : devices_) device.picture_bytes = 3e6;
  EXPECT_THAT(deploy().written_bytes, testing::AllOf(testing::Gt(3e6), testing::Lt(3.2e6)));
  for (Device& device : devices_) device.gflops = 0.02;
  const StreamForecast slow = deploy();
  EXPECT_GT(slow.written_bytes, 3e6 + slow.checkpoint_bytes);
}

TEST_F(SplitStream, TheBottleneckIsNamed) {
  EXPECT_THAT(deploy().bottleneck, testing::StartsWith("worker w"));
  for (Device& device : devices_) device.hub.disk_rate = 1e6;
  const StreamForecast slow = deploy();
  EXPECT_EQ(slow.bottleneck, "the hub's disk");
  EXPECT_DOUBLE_EQ(slow.interval_s, slow.written_bytes / 1e6);
  for (Device& device : devices_) device.sending_rate = 1e5;
  EXPECT_EQ(deploy().bottleneck, "the hub's link");
}

class StreamBesideHub : public SplitStream {
 protected:
  void put_hub_on(const std::string& machine, double cores) {
    for (Device& device : devices_) {
      device.machine = device.id.text;
      device.hub.machine = machine;
      device.hub.cores = cores;
    }
  }
};

TEST_F(StreamBesideHub, TheHubTakesTimeFromItsOwnMachineOnly) {
  put_hub_on("elsewhere", 1);
  const double apart_s = deploy().interval_s;
  put_hub_on("w1", 1);
  const double beside_s = deploy().interval_s;
  EXPECT_GT(beside_s, apart_s * 1.03);
  EXPECT_LT(beside_s, apart_s * 1.25);
  for (const auto& [name, worker] : place_alone(plan_, devices_).worker_of) {
    EXPECT_TRUE(worker.text != "w1" || !partition::has_layers(plan_.find(name)->kind));
  }
}

TEST_F(StreamBesideHub, ASlowHubIsTheBottleneck) {
  put_hub_on("w1", 0.05);
  EXPECT_EQ(deploy().bottleneck, "the hub's processor");
}

TEST_F(StreamBesideHub, TheHubsTimeIsNotCountedTwice) {
  put_hub_on("w1", 1);
  take_model_speeds({{WorkerId("w1"), 5}, {WorkerId("w2"), 15}, {WorkerId("w3"), 15}}, devices_);
  EXPECT_DOUBLE_EQ(gflops_of(devices_[0]), 15);
}

TEST_F(SplitStream, TheFirstPartitionDecodesUnlessAWorkerCannot) {
  deploy();
  partition::add_picture(plan_, image::placement_value(partition::kPictureTensor));
  const partition::Plan read = partition::plan_from_json(partition::to_json(plan_)).value();
  EXPECT_EQ(read.id(), plan_.id());
  EXPECT_TRUE(partition::network_decodes(read));
  EXPECT_EQ(read.partitions[0].outputs.size(), 1U);
  EXPECT_EQ(partition::extract(graph_, read, read.partitions[1]).value().inputs[0].shape,
            graph_.inputs[0].shape);
  devices_[0].runs_regions = false;
  deploy();
  EXPECT_FALSE(partition::network_decodes(plan_));
}

TEST(SplitTransformer, OneTensorCrossesBetweenItsBlocks) {
  for (const bool is_pre_norm : {true, false}) {
    cnn::Graph graph;
    graph.opset = 17;
    graph.inputs = {{"x", cnn::DType::f32, {1, 3, 2}}};
    graph.outputs = {{"y", cnn::DType::f32, {}}};
    graph.weights = {{"w", cnn::Tensor::floats({2, 2}, {1, 2, 3, 4})},
                     {"s", cnn::Tensor::floats({2}, {1, 1})}};
    graph.nodes = {{"MatMul", "first", {"x", "w"}, {"a"}, {}},
                   {"LayerNormalization", "norm", {"a", "s"}, {"n"}, {}},
                   {"MatMul", "second", {"n", "w"}, {"b"}, {}},
                   {"Add", "sum", {"b", is_pre_norm ? "a" : "n"}, {"y"}, {}}};
    ASSERT_TRUE(cnn::infer_shapes(graph).ok());
    EXPECT_EQ(partition::split_points(graph, partition::layers_of(graph), {}).at(0).tensors.size(),
              1U);
  }
}

}  // namespace
}  // namespace hyps::planning
