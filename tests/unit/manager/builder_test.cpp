// What the manager adds to a plan that was made by hand, and when it leaves the plan that runs.
#include "services/manager/builder.hpp"

#include <gtest/gtest.h>

#include <atomic>
#include <stdexcept>

#include "common/base/file.hpp"
#include "common/cluster/protocol/client.hpp"
#include "common/cluster/protocol/linked_files.hpp"
#include "common/model/onnx/onnx.hpp"
#include "common/plan/bundle/write.hpp"
#include "common/plan/partition/bands.hpp"
#include "common/plan/partition/partition.hpp"

namespace hyps::manager::testing {
namespace {

constexpr std::int64_t kPicture = 3 * 256 * 256 * 4;

class Bands : public ::testing::Test {
 protected:
  Bands() {
    graph_.name = "net";
    graph_.inputs = {{"x", cnn::DType::f32, {1, 3, 256, 256}}};
    graph_.outputs = {{"y", cnn::DType::f32, {}}};
    cnn::Node conv;
    conv.op = "Conv";
    conv.name = "a";
    conv.inputs = {"x", "w"};
    conv.outputs = {"y"};
    conv.attributes["pads"] = std::vector<std::int64_t>{1, 1, 1, 1};
    graph_.nodes.push_back(conv);
    graph_.weights.emplace("w", cnn::Tensor::floats({1, 3, 3, 3}, std::vector<float>(27, 0.5F)));
    EXPECT_TRUE(cnn::infer_shapes(graph_).ok());
    EXPECT_TRUE(onnx::save(graph_, folder_.path() / "model.onnx").ok());
    const auto loaded = onnx::load(folder_.path() / "model.onnx");
    partition::Request request;
    request.model_name = "net";
    request.tiles = {{"a", "a", 3}};
    const auto plan = partition::make_plan(*loaded, request);
    EXPECT_TRUE(plan.ok()) << plan.error().message;
    wanted_ = partition::to_json(*plan);
  }

  // As it is built for a worker of so much memory.
  partition::Plan built_for(std::int64_t memory, bool repairs = false) {
    BuildOrder order;
    order.model = ModelName("net");
    order.files = folder_.path();
    order.bundles = folder_.path() / "bundles";
    order.wanted_plan_json = wanted_;
    order.devices = {{.id = WorkerId("w1"), .memory_bytes = memory, .safe_zone = true}};
    order.repairs = repairs;
    const BuildResult result = build(order, std::atomic<bool>(false));
    const auto* built = std::get_if<Built>(&result);
    if (built == nullptr) throw std::runtime_error(std::get<BuildFailure>(result).message);
    return partition::plan_from_json(built->plan_json).value();
  }

  const TemporaryFolder folder_{"hyps-builder"};
  cnn::Graph graph_;
  std::string wanted_;
};

TEST_F(Bands, AreAddedWhereThereIsRoom) {
  const partition::Plan plan = built_for(4 * kPicture);
  EXPECT_TRUE(partition::gives_bands(plan.partitions.front()));
  EXPECT_TRUE(partition::has_picture(plan.partitions.front())) << "workers of 0.1.0 are not asked";
}

TEST_F(Bands, AreNotWhereAPartitionWouldFitNowhereThen) {
  EXPECT_FALSE(partition::gives_bands(built_for(kPicture * 17 / 10).partitions.front()));
}

// A slow device has the whole, and then there are others.
TEST_F(Bands, APlanGoesOnlyForAMuchFasterOne) {
  const auto plan = partition::plan_from_json(wanted_).value();
  BuildOrder order;
  order.model = ModelName("net");
  order.files = folder_.path();
  order.bundles = folder_.path() / "bundles";
  order.devices = {{.id = WorkerId("w1"), .memory_bytes = 1 << 24, .safe_zone = true, .gflops = 1}};
  order.running.plan_json = wanted_;
  for (const auto& part : plan.partitions) {
    order.running.routes.push_back({part.name, WorkerId("w1"), 1});
  }
  const std::atomic<bool> cancelled = false;
  const BuildResult kept = build(order, cancelled);
  ASSERT_TRUE(std::holds_alternative<BuildFailure>(kept));
  EXPECT_EQ(std::get<BuildFailure>(kept).cause, PrepareFailed::Cause::running);

  order.devices.front().gflops = 0.001;
  order.devices.push_back(order.devices.front());
  order.devices.back().id = WorkerId("w2");
  order.devices.back().gflops = 10;
  const BuildResult moved = build(order, cancelled);
  EXPECT_TRUE(std::holds_alternative<Built>(moved)) << std::get<BuildFailure>(moved).message;
}

TEST_F(Bands, APlanMovesForASmallGainOnceJobsHaveTimedIt) {
  const auto plan = partition::plan_from_json(wanted_).value();
  BuildOrder order;
  order.model = ModelName("net");
  order.files = folder_.path();
  order.bundles = folder_.path() / "bundles";
  for (const char* id : {"w1", "w2"}) {
    order.devices.push_back(
        {.id = WorkerId(id), .memory_bytes = 1 << 24, .safe_zone = true, .gflops = 1});
  }
  const std::atomic<bool> cancelled = false;
  order.running.plan_json = std::get<Built>(build(order, cancelled)).plan_json;
  const auto running = partition::plan_from_json(order.running.plan_json).value();
  for (const auto& part : running.partitions) {
    order.running.routes.push_back({part.name, WorkerId("w1"), 1});
  }
  const auto moves_if_w2_takes = [&](double seconds) {
    const auto nodes = static_cast<std::uint32_t>(graph_.nodes.size());
    const auto costs = std::make_shared<const protocol::ObservedCosts>(protocol::ObservedCosts{
        plan.model_digest.high,
        {{WorkerId("w1"), true, 0, nodes, 0.1}, {WorkerId("w2"), true, 0, nodes, seconds}},
        {}});
    for (auto& device : order.devices) device.observed = costs;
    return std::holds_alternative<Built>(build(order, cancelled));
  };
  EXPECT_FALSE(moves_if_w2_takes(0.098));
  EXPECT_TRUE(moves_if_w2_takes(0.09));
}

TEST_F(Bands, OfAPlanThatIsRepairedStayAsTheyWere) {
  EXPECT_EQ(partition::to_json(built_for(4 * kPicture, true)), wanted_);
}

TEST_F(Bands, BundlesNameNoModel) {
  const auto manifest = folder_.path() / "bundles/ingest/manifest.json";
  built_for(4 * kPicture);
  const Blob nameless = read_file(manifest, 1U << 20U).value();
  EXPECT_EQ(nameless.text().find("net"), std::string::npos) << nameless.text();
}

// The bytes of a partition's weights, as the manager writes them .
std::size_t written_weights(const protocol::ModelSpec& spec) {
  const TemporaryFolder folder("hyps-builder");
  cnn::Graph graph;
  graph.inputs = {{"x", cnn::DType::f32, {1, 64}}};
  graph.outputs = {{"y", cnn::DType::f32, {}}};
  graph.weights.emplace("w", cnn::Tensor::floats({64, 64}, std::vector<float>(4096, 0.5F)));
  graph.nodes = {{"MatMul", "product", {"x", "w"}, {"y"}, {}}};
  EXPECT_TRUE(cnn::infer_shapes(graph).ok());
  EXPECT_TRUE(onnx::save(graph, folder.path() / "model.onnx").ok());
  BuildOrder order;
  order.spec = spec;
  order.model = ModelName("net");
  order.files = folder.path();
  order.bundles = folder.path() / "bundles";
  order.devices = {{.id = WorkerId("w1"), .memory_bytes = 1 << 20, .safe_zone = true}};
  const BuildResult result = build(order, std::atomic<bool>(false));
  EXPECT_TRUE(std::holds_alternative<Built>(result));
  std::size_t bytes = 0;
  for (const auto& entry : std::filesystem::recursive_directory_iterator(order.bundles)) {
    if (entry.path().filename() == "weights.bin") bytes += entry.file_size();
  }
  return bytes;
}

TEST(HalfWeights, AreWrittenAsSuchOnlyWhereAskedFor) {
  EXPECT_EQ(written_weights({}), 64U * 64 * 4) << "whose digests are known to others";
  EXPECT_EQ(written_weights({.weights = "half"}), 64U * 64 * 2);
}

// The manager leaves fp16 weights unconverted. Slices by row share them; slices by column copy
// them.
TEST(Fp16Bundles, EqualThoseOfTheFullyLoadedModel) {
  const TemporaryFolder folder;
  cnn::Graph graph;
  graph.inputs = {{"x", cnn::DType::f32, {1, 200}}};
  graph.outputs = {{"y", cnn::DType::f32, {}}};
  std::vector<float> values(200 * 200);
  for (std::size_t i = 0; i < values.size(); ++i) values[i] = static_cast<float>(i % 997) / 7;
  for (const char* name : {"u", "v"}) graph.weights[name] = cnn::Tensor::floats({200, 200}, values);
  graph.nodes = {{"MatMul", "columns", {"x", "u"}, {"h"}, {}},
                 {"Gemm", "rows", {"h", "v"}, {"y"}, {{"transB", std::int64_t{1}}}}};
  ASSERT_TRUE(cnn::infer_shapes(graph).ok());
  ASSERT_TRUE(onnx::save_rounded(graph, folder.path() / "model.onnx").ok());
  graph = onnx::load(folder.path() / "model.onnx").value();
  for (const int slices : {2, 150}) {
    partition::Request request;
    request.model_name = "net";
    request.slices = {{"columns", 3}, {"rows", slices}};
    const auto plan = partition::make_plan(graph, request).value();
    BuildOrder order;
    order.files = folder.path();
    order.bundles = folder.path() / std::to_string(slices);
    order.wanted_plan_json = partition::to_json(plan);
    order.repairs = true;
    order.spec.weights = "half";
    ASSERT_TRUE(std::holds_alternative<Built>(build(order, std::atomic<bool>(false))));
    for (const auto& part : plan.partitions) {
      if (part.kind != partition::Kind::horizontal) continue;
      const auto written = onnx::load(order.bundles / part.name.text / "model.onnx").value();
      const auto expected = partition::extract(graph, plan, part).value();
      for (const auto& [name, tensor] : expected.weights) {
        EXPECT_TRUE(written.weights.at(name).data == tensor.data) << name;
      }
    }
  }
}

}  // namespace
}  // namespace hyps::manager::testing
