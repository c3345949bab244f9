// What other processors and libraries make of the same input is near
// (common/cluster/voting/README.md): else honest workers would be accused. Each network runs whole,
// as one partition would, and every feature map is compared. oneDNN fixes its instruction set once
// in a process, so each of the others gets a process of its own: this program, told by HYPS_MAPS_TO
// where to write.
#include <fmt/format.h>
#include <gtest/gtest.h>
#include <unistd.h>

#include <cmath>
#include <cstdlib>
#include <fstream>
#include <iostream>

#include "common/base/random.hpp"
#include "common/cluster/voting/compare.hpp"
#include "common/model/engine/engine.hpp"
#include "common/model/onnx/onnx.hpp"
#include "common/model/zoo/zoo.hpp"
#include "tests/support/paths/paths.hpp"

namespace hyps::test {
namespace {

struct Case {
  const char* network;  // of the zoo, or a file in HYPS_ASSETS
  float low, high;      // of the picture's values; equal: a plain one, as of a camera in the dark
};
void PrintTo(const Case& c, std::ostream* out) { *out << c.network << " of " << c.low; }

std::string variable(const char* name) {
  const char* value = std::getenv(name);  // NOLINT(concurrency-mt-unsafe)
  return value == nullptr ? "" : value;
}

Result<cnn::Graph> network(const std::string& name) {
  return name.ends_with(".onnx") ? onnx::load(variable("HYPS_ASSETS") + "/" + name)
                                 : zoo::make(name, 1);
}

// Every feature map, one after another.
std::vector<cnn::Tensor> feature_maps(const Case& c, engine::Engine& engine) {
  cnn::Graph graph = network(c.network).value();
  Random random(1);
  std::vector<float> picture(static_cast<std::size_t>(cnn::element_count(graph.inputs[0].shape)));
  for (float& value : picture) value = random.uniform(c.low, c.high);
  const auto input = cnn::Tensor::floats(graph.inputs[0].shape, std::move(picture));
  graph.outputs.clear();
  for (const auto& node : graph.nodes) {
    const cnn::Value& value = graph.values.at(node.outputs[0]);
    if (value.type == cnn::DType::f32) graph.outputs.push_back(value);
  }
  return engine.compile(graph).value()->run({input}).value();
}

// The largest difference as a part of what is allowed.
double used(const Blob& a, const Blob& b) {
  const auto tolerance = voting::tolerance_at(voting::scale_of(a));
  double most = 0;
  for (std::size_t i = 0; i < a.size(); i += sizeof(float)) {
    float x = 0;
    float y = 0;
    std::memcpy(&x, a.data() + i, sizeof(float));
    std::memcpy(&y, b.data() + i, sizeof(float));
    const double largest = std::max(std::abs(x), std::abs(y));
    most = std::max(most, std::abs(double{x} - y) / (tolerance.atol + tolerance.rtol * largest));
  }
  return most;
}

double expect_near(const Blob& ours, const Blob& theirs) {
  const auto comparison = voting::compare(ours, theirs);
  EXPECT_TRUE(comparison.agree) << comparison.text;
  return used(ours, theirs);
}

void print(const std::string& other, double most) {
  std::cout << fmt::format("{:30} {:3.0f} % of what is near\n", other, 100 * most);
}

class Near : public testing::TestWithParam<Case> {};

TEST_P(Near, IsWhatOtherArithmeticMakesOfTheSame) {
  const bool is_asset = std::string(GetParam().network).ends_with(".onnx");
  if (is_asset && variable("HYPS_ASSETS").empty()) {
    GTEST_SKIP() << "HYPS_ASSETS names no folder of trained networks";
  }
  const auto maps = feature_maps(GetParam(), *engine::make_onednn_engine(1));
  if (const std::string to = variable("HYPS_MAPS_TO"); !to.empty()) {
    std::ofstream file(to, std::ios::binary);
    for (const auto& map : maps) file << map.data.text();
    return;
  }
  const auto file = std::filesystem::temp_directory_path() / fmt::format("hyps-maps-{}", getpid());
  const std::string name = testing::UnitTest::GetInstance()->current_test_info()->name();
  for (const char* other :
       {"ONEDNN_MAX_CPU_ISA=AVX2", "ONEDNN_MAX_CPU_ISA=SSE41", "HYPS_ENGINE=xnnpack"}) {
    const std::string command = fmt::format(
        "{} HYPS_MAPS_TO='{}' '{}/conformance_arithmetic' --gtest_brief=1 --gtest_filter='*{}'",
        other, file.string(), bin_dir().string(), name);
    ASSERT_EQ(std::system(command.c_str()), 0) << command;  // NOLINT(concurrency-mt-unsafe)
    std::ifstream stream(file, std::ios::binary);
    double most = 0;
    for (const auto& map : maps) {
      std::string bytes(map.data.size(), '\0');
      stream.read(bytes.data(), static_cast<std::streamsize>(bytes.size()));
      ASSERT_TRUE(stream) << "too few feature maps";
      most = std::max(most, expect_near(map.data, Blob::of(std::move(bytes))));
    }
    print(other, most);
  }
  std::filesystem::remove(file);
  // Plain sums, as workers of 0.1.0 compute them.
  const auto plain = feature_maps(GetParam(), *engine::make_reference_engine());
  double most = 0;
  for (std::size_t i = 0; i < maps.size(); ++i) {
    most = std::max(most, expect_near(maps[i].data, plain[i].data));
  }
  print("plain sums", most);
}

#if defined(__x86_64__)
INSTANTIATE_TEST_SUITE_P(Networks, Near,
                         testing::Values(Case{"mobilenet_v2", -2, 2}, Case{"squeezenet1_1", -2, 2},
                                         Case{"models/tiny_darknet.onnx", 0, 0},
                                         Case{"models/tiny_darknet.onnx", 0, 1},
                                         Case{"models/squeezenet1.1.onnx", -110, 140},
                                         Case{"detectors/yolox_nano.onnx", 0, 0},
                                         Case{"detectors/yolox_nano.onnx", 114, 114},
                                         Case{"detectors/yolox_nano.onnx", 255, 255},
                                         Case{"detectors/yolox_nano.onnx", 0, 255}));
#endif
GTEST_ALLOW_UNINSTANTIATED_PARAMETERIZED_TEST(Near);

}  // namespace
}  // namespace hyps::test
