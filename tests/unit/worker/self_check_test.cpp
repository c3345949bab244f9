// The check of loaded weights covers every form in which an engine keeps them.
#include "common/base/file.hpp"
#include "common/model/onnx/onnx.hpp"
#include "tests/support/paths/paths.hpp"
#include "tests/unit/worker/bit_flips.hpp"
#include "tests/unit/worker/small_graph.hpp"

namespace hyps::worker::testing {
namespace {

enum class Storage { memory, file, half_file };

class SelfCheck : public ::testing::TestWithParam<std::tuple<engine::Kernels, Storage>> {};

TEST_P(SelfCheck, FindsEveryFlippedBitOfATrainedNetwork) {
  const auto [kernels, storage] = GetParam();
  const TemporaryFolder folder;
  cnn::Graph graph = onnx::load(test::source_dir() / "models/shapes.onnx").value();
  if (storage == Storage::half_file) {
    ASSERT_TRUE(onnx::save_rounded(graph, folder.path() / "half.onnx").ok());
    graph = onnx::load(folder.path() / "half.onnx").value();
  }
  const auto engine = engine::make_onednn_engine(1, kernels);
  engine::Packing packing;
  if (storage != Storage::memory) packing.file = folder.path() / "packed";
  const auto executable = engine->compile(graph, packing).value();
  Random random(2);
  const int harmful =
      count_harmful_flips(*executable, random_tensor(random, graph.inputs[0].shape), 200);
  std::cout << harmful << " of 200 flips changed the output\n";
  EXPECT_GT(harmful, 0) << "The list must have the copies that the kernels read.";
  engine::WeightList weights;
  executable->list_weights(weights);
  EXPECT_GE(bytes_of(weights),
            static_cast<std::size_t>(cnn::cost_of(graph).weight_bytes) * 99 / 100);
}

INSTANTIATE_TEST_SUITE_P(
    Engines, SelfCheck,
    ::testing::Combine(::testing::Values(engine::Kernels::onednn, engine::Kernels::xnnpack),
                       ::testing::Values(Storage::memory, Storage::file, Storage::half_file)));

}  // namespace
}  // namespace hyps::worker::testing
