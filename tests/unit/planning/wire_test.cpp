// What feature maps are expected to come to on slow links is what those of photographs come to.
#include <fmt/format.h>
#include <gtest/gtest.h>

#include <cstdlib>
#include <filesystem>

#include "common/base/compression/compress.hpp"
#include "common/base/file.hpp"
#include "common/model/engine/engine.hpp"
#include "common/model/onnx/onnx.hpp"
#include "common/plan/planning/planning.hpp"
#include "common/vision/image/image.hpp"

namespace hyps::planning {
namespace {

namespace fs = std::filesystem;

constexpr std::int64_t kLeast = 64 << 10;  // smaller ones are sent as they are

class Wire : public testing::TestWithParam<const char*> {};

TEST_P(Wire, carries_as_much_of_the_maps_of_photographs_as_is_expected) {
  const char* assets = std::getenv("HYPS_ASSETS");  // NOLINT(concurrency-mt-unsafe)
  if (assets == nullptr || *assets == '\0') {
    GTEST_SKIP() << "HYPS_ASSETS names no folder of trained networks";
  }
  auto graph = onnx::load(fs::path(assets) / "models" / GetParam());
  ASSERT_TRUE(graph.ok()) << graph.error().message;
  const MapParts parts = map_parts_of(*graph);
  graph->outputs.clear();
  for (const auto& node : graph->nodes) {
    const auto& map = graph->value(node.outputs[0]);
    if (map.bytes() >= kLeast) graph->outputs.push_back(map);
  }
  const auto engine = engine::make_onednn_engine(1);
  const auto executable = engine->compile(*graph);
  ASSERT_TRUE(executable.ok()) << executable.error().message;
  double expected = 0;
  double sent = 0;
  for (const char* photo : {"darknet_dog.jpg", "skimage_chelsea.png", "skimage_coffee.png"}) {
    const auto file = read_file(fs::path(assets) / "photos" / photo, 1U << 25U);
    ASSERT_TRUE(file.ok()) << file.error().message;
    const auto& input = graph->inputs[0];
    const auto read = image::preprocess(*file, image::usual_preprocess(graph->inputs), input);
    ASSERT_TRUE(read.ok()) << read.error().message;
    const auto maps = (*executable)->run({read->tensor});
    ASSERT_TRUE(maps.ok()) << maps.error().message;
    for (std::size_t i = 0; i < maps->size(); ++i) {
      const auto bytes = (*maps)[i].data.bytes();
      expected += static_cast<double>(bytes.size()) * parts.at(graph->outputs[i].name);
      sent += static_cast<double>(compression::compress(bytes).size());
    }
  }
  fmt::print("{}: {:.1f} MB expected, {:.1f} MB sent\n", GetParam(), expected / 1e6, sent / 1e6);
  EXPECT_NEAR(expected / sent, 1, 0.15);
}
INSTANTIATE_TEST_SUITE_P(, Wire,
                         testing::Values("squeezenet1.1.onnx", "tiny_darknet.onnx",
                                         "resnet8_cifar10.onnx"));

TEST(SlowLink, takes_less_time_for_a_map_with_many_zeros) {
  cnn::Graph graph;
  graph.inputs.push_back({"x", cnn::DType::f32, {1, 4, 256, 256}});
  graph.nodes.push_back({"Conv", "a", {"x", "w"}, {"a"}, {}});
  graph.nodes.push_back({"Relu", "b", {"a"}, {"b"}, {}});
  graph.nodes.push_back({"MaxPool", "c", {"b"}, {"c"}, {}});
  const MapParts parts = map_parts_of(graph);
  EXPECT_LT(parts.at("b"), parts.at("c"));
  EXPECT_LT(parts.at("c"), parts.at("a"));
  partition::Plan plan;
  plan.partitions.emplace_back();
  plan.partitions[0].name = PartitionName("v01");
  const auto seconds = [&](const char* output, double rate) {
    plan.partitions[0].outputs = {{output, cnn::DType::f32, {1, 4, 256, 256}}};
    std::vector<Device> devices{{.id = WorkerId("d"),
                                 .memory_bytes = 1,
                                 .gflops = 1000,
                                 .sending_rate = rate,
                                 .hub = {.cores = 100}}};
    take_map_parts(graph, devices);
    return predict_latency_s(plan, {{{PartitionName("v01"), WorkerId("d")}}, {}}, devices, {});
  };
  EXPECT_NEAR(seconds("b", 1 << 20), parts.at("b"), 1e-6);
  EXPECT_NEAR(seconds("b#0-10", 1 << 20), parts.at("b"), 1e-6) << "a band of it";
  EXPECT_NEAR(seconds("b", 1 << 30), 1.0 / 1024, 1e-6) << "nobody compresses there";
}

}  // namespace
}  // namespace hyps::planning
