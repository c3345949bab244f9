// The shapes, the arithmetic and the quantisation of --fast.
#include <gmock/gmock.h>

#include "common/base/compression/compress.hpp"
#include "common/base/file.hpp"
#include "common/model/cnn/input_size.hpp"
#include "common/model/onnx/quantise.hpp"
#include "common/model/zoo/builder.hpp"
#include "services/worker/fast/features.hpp"
#include "services/worker/fast/network.hpp"
#include "services/worker/fast/part.hpp"
#include "tests/unit/worker/bit_flips.hpp"
#include "tests/unit/worker/small_graph.hpp"

namespace hyps::worker::testing {
namespace {

using cnn::Shape;
using ::testing::HasSubstr;

const Shape kSquare{1, 3, 640, 640};

TEST(InputShapes, AnImageGetsTheSmallestShapeThatHoldsIt) {
  const InputShapes shapes(kSquare, 32, 4);
  EXPECT_EQ(shapes.smallest_for(1920, 1080), (Shape{1, 3, 384, 640}));
  EXPECT_EQ(shapes.smallest_for(320, 240), (Shape{1, 3, 480, 640}));
  EXPECT_EQ(shapes.smallest_for(1080, 1920), (Shape{1, 3, 640, 384}));
  EXPECT_EQ(shapes.smallest_for(704, 576), (Shape{1, 3, 544, 640}));
  EXPECT_EQ(shapes.smallest_for(65'500, 1), (Shape{1, 3, 160, 640}));
  EXPECT_EQ(shapes.smallest_for(0, 0), kSquare);
  EXPECT_EQ(InputShapes({1, 3, 384, 640}, 32, 4).smallest_for(9, 16), (Shape{1, 3, 384, 224}));
}

TEST(InputShapes, EveryChoiceHoldsItsImageAndWasTestedAtDeployment) {
  InputShapes shapes(kSquare, 32, 4);
  const std::vector<Shape> tested = shapes.smaller_ones();
  Random random(1);
  for (int i = 0; i < 5000; ++i) {
    const auto width = static_cast<int>(random.between(1, 2000));
    const auto height = static_cast<int>(random.between(1, 2000));
    const Shape needed = shapes.smallest_for(width, height);
    const Shape shape = shapes.choose(width, height);
    ASSERT_TRUE(shape[2] >= needed[2] && shape[3] >= needed[3]);
    ASSERT_TRUE(shape == kSquare || std::ranges::count(tested, shape) == 1);
  }
}

TEST(InputShapes, AtTheLimitAShapeIsSharedUntilAnotherHasBeenUnusedForLong) {
  InputShapes shapes(kSquare, 32, 2);
  shapes.choose(4, 3);
  shapes.choose(3, 4);
  EXPECT_EQ(shapes.choose(16, 9), (Shape{1, 3, 480, 640}));
  for (std::uint64_t i = 0; i < InputShapes::kPatience; ++i) shapes.choose(3, 4);
  EXPECT_EQ(shapes.choose(16, 9), (Shape{1, 3, 384, 640}));
  EXPECT_EQ(shapes.choose(5, 4), kSquare) << "no other holds it";
  EXPECT_EQ(shapes.choose(3, 4), kSquare);
}

// It has a normalisation, SiLU, a residual, a split and a concatenation, as a YOLO has.
cnn::Graph block() {
  zoo::Builder net("block", 1, 128);
  const auto silu = [&](const std::string& name, const zoo::Map& x, const zoo::Conv& spec) {
    const zoo::Map sum = net.conv(name, x, spec);
    return net.multiply(name + "_silu", sum, net.sigmoid(name + "_gate", sum));
  };
  const auto [left, right] = net.halves("halves", silu("stem", net.input(), {16, 3, 2, 1}));
  const zoo::Map sum = net.add("sum", right, silu("inner", right, {8, 3, 1, 1}));
  const zoo::Map mixed =
      net.relu("relu", net.conv("mix", net.concat("all", {left, sum}), zoo::Conv{8}));
  return net.finish(net.conv("head", mixed, zoo::Conv{4})).value();
}

cnn::Tensor input_of(const Shape& shape) {
  Random random(2);
  return random_tensor(random, shape);
}

class Fast : public ::testing::Test {
 protected:
  std::vector<cnn::Tensor> run(const cnn::Graph& graph) {
    return engine_->compile(graph).value()->run({input_of(graph.inputs[0].shape)}).value();
  }
  cnn::Graph quantised(const std::set<std::string>& layers) {
    const auto values = onnx::values_to_calibrate(graph_);
    const auto maps = run(with_outputs(graph_, values).value());
    onnx::ValueRanges ranges;
    for (std::size_t i = 0; i < values.size(); ++i) {
      const auto [low, high] = std::ranges::minmax(maps[i].f32());
      ranges[values[i].name] = {low, high};
    }
    return onnx::quantise(graph_, ranges, layers).value();
  }
  Network open(const bundle::Fast& fast, std::int64_t spare_bytes = image::kNoLimit) {
    image::Preprocess settings;
    settings.resize = image::Preprocess::Resize::letterbox;
    return open_fast(graph_, fast, settings, {}, *engine_, spare_bytes).value();
  }
  // Calls `test` with the network in each arithmetic that this machine has.
  void for_each_arithmetic(const cnn::Graph& int8,
                           const std::function<void(const Network&)>& test) {
    for (const auto kernels : {engine::Kernels::onednn, engine::Kernels::xnnpack}) {
      engine_ = engine::make_onednn_engine(1, kernels);
      const Network floats = open({32});
      EXPECT_EQ(floats.arithmetic, engine_->has_fp16() ? "fp16" : "fp32");
      test(floats);
      const Network stored = open({32, int8});
      EXPECT_EQ(stored.arithmetic, engine_->has_fp16() ? "int8+fp16" : "int8");
      test(stored);
    }
  }

  cnn::Graph graph_ = block();
  // On a PC, naming XNNPACK enables its emulation of fp16.
  std::unique_ptr<engine::Engine> engine_ = engine::make_onednn_engine(1, engine::Kernels::xnnpack);
};

TEST_F(Fast, AnyChoiceOfLayersCanBeQuantised) {
  const std::set<std::string> all = onnx::quantisable_layers(graph_);
  const std::vector<std::string> names(all.begin(), all.end());
  ASSERT_EQ(names.size(), 4U);
  for (unsigned bits = 1; bits < 16; ++bits) {
    std::set<std::string> layers;
    for (unsigned i = 0; i < 4; ++i) {
      if ((bits >> i & 1U) != 0) layers.insert(names[i]);
    }
    const cnn::Graph int8 = quantised(layers);
    EXPECT_EQ(std::ranges::count(int8.nodes, "IntegerConv", &cnn::Node::op), std::ssize(layers));
    const double error = feature_error(run(int8), run(graph_));
    EXPECT_TRUE(error > 0 && error < 0.06) << bits << ": " << error;
  }
}

TEST_F(Fast, TheSelfCheckCoversEachArithmetic) {
  for_each_arithmetic(quantised({"stem", "inner", "mix"}), [&](const Network& network) {
    const int harmful =
        count_harmful_flips(*network.executable, input_of(graph_.inputs[0].shape), 200);
    std::cout << network.arithmetic << ": " << harmful << " of 200 flips changed the output\n";
    EXPECT_GT(harmful, 10) << network.arithmetic;
  });
}

TEST_F(Fast, EachShapeAndArithmeticComputesTheSameNetwork) {
  for_each_arithmetic(quantised({"stem", "mix"}), [&](const Network& network) {
    for (const auto& [width, height] : {std::pair{4, 3}, {1, 2}, {2, 1}, {3, 4}, {1, 1}, {4, 3}}) {
      const Shape shape = network.stages->input_for(width, height).shape;
      const auto outputs = network.executable->run({input_of(shape)}).value();
      const double error =
          feature_error(outputs, run(cnn::with_input_size(graph_, shape[2], shape[3]).value()));
      EXPECT_LT(error, 0.06) << network.arithmetic;
      EXPECT_EQ(error == 0, network.arithmetic == "fp32") << network.arithmetic;
    }
  });
}

TEST_F(Fast, WhatOverflowsFp16IsComputedInFp32) {
  const Network network = open({});
  const cnn::Tensor bright =
      cnn::Tensor::floats({1, 3, 128, 128}, std::vector<float>(std::size_t{3} * 128 * 128, 1e6));
  const auto expected = engine_->compile(graph_).value()->run({bright}).value();
  EXPECT_EQ(feature_error(network.executable->run({bright}).value(), expected), 0);

  cnn::Tensor& weights = graph_.weights.at(graph_.nodes.front().inputs[1]);
  weights = cnn::Tensor::floats(weights.shape, std::vector<float>(weights.f32().size(), 60'000));
  EXPECT_EQ(open({}).arithmetic, "fp32");
}

TEST(FastPart, RoundingHalvesTheCompressedSizeAndKeepsTheRange) {
  const cnn::Tensor exact = input_of({1, 8, 64, 64});
  const cnn::Tensor rounded = with_fp16_precision(exact);
  EXPECT_LT(feature_error({rounded}, {exact}), 1.0 / 2048);
  EXPECT_LT(compression::compress(rounded.data.bytes()).size(), exact.data.size() / 2);
  const cnn::Tensor extremes = cnn::Tensor::floats({4}, {0, 0x1p100F, 3.4028234e38F, NAN});
  EXPECT_EQ(with_fp16_precision(extremes).data.text(), extremes.data.text());
}

TEST_F(Fast, APartUsesFp16AndRepeatsAnOverflowInFp32) {
  const TemporaryFolder folder;
  engine::Packing packing{folder.path() / "packed", digest_of(std::string_view("key")), nullptr};
  const cnn::Tensor bright =
      cnn::Tensor::floats({1, 3, 128, 128}, std::vector<float>(std::size_t{3} * 128 * 128, 1e6));
  const auto expected = engine_->compile(graph_).value()->run({bright}).value();
  for (int start = 0; start < 2; ++start) {
    const Network part =
        open_fast_part(graph_, {graph_.outputs[0].name}, *engine_, packing).value();
    EXPECT_EQ(part.arithmetic, engine_->has_fp16() ? "fp16" : "fp32");
    const auto outputs = part.executable->run_many({{input_of(bright.shape)}, {bright}}).value();
    EXPECT_LT(feature_error(outputs[0], run(graph_)), 0.06);
    EXPECT_EQ(feature_error(outputs[1], {with_fp16_precision(expected[0])}), 0);
    packing.ready = std::make_shared<engine::PackedFile>(
        engine::PackedFile::open(packing.file, packing.key).value());
  }
}

TEST_F(Fast, TheEngineMaySkipTheRoundingOfDynamicLayers) {
  struct Spy : engine::Engine {
    Result<std::unique_ptr<engine::Executable>> compile(const cnn::Graph& graph,
                                                        const engine::Packing& packing) override {
      permissions.insert(graph.may_skip_rounding);
      return real->compile(graph, packing);
    }
    [[nodiscard]] std::string isa() const override { return ""; }
    [[nodiscard]] std::string arithmetic() const override { return ""; }
    [[nodiscard]] std::string packer() const override { return ""; }

    std::unique_ptr<engine::Engine> real = engine::make_onednn_engine(1);
    std::set<bool> permissions;
  };
  for (const int stride : {0, 32}) {
    Spy spy;
    ASSERT_TRUE(open_fast(graph_, {stride}, {}, {}, spy, image::kNoLimit).ok());
    EXPECT_EQ(spy.permissions, std::set{true}) << stride;
  }
}

TEST_F(Fast, ItsFilesAreChecked) {
  const TemporaryFolder folder;
  protocol::ModelSpec spec;
  EXPECT_FALSE(bundle::read_fast(folder.path(), spec, graph_).value());
  ASSERT_TRUE(bundle::write_fast({32, quantised({"inner"})}, folder.path(), spec).ok());
  const bundle::Fast read =
      bundle::read_fast(folder.path(), spec, graph_).value().value_or(bundle::Fast());
  EXPECT_EQ(read.stride, 32);
  EXPECT_EQ(feature_error(run(read.int8.value_or(graph_)), run(quantised({"inner"}))), 0);
  EXPECT_THAT(bundle::read_fast(folder.path(), spec, small_graph()).error().message,
              HasSubstr("another model"));
  for (const int stride : {-1, 99'999}) {
    spec.stride = stride;
    EXPECT_FALSE(bundle::read_fast(folder.path(), spec, graph_).ok()) << stride;
  }
}

TEST_F(Fast, AWorkerWithoutMemoryForShapesStillComputesInInt8) {
  graph_ = quantised({"stem", "mix"});
  const Network small = open({32}, /*spare_bytes=*/1);
  EXPECT_EQ(small.arithmetic, "int8");
  EXPECT_EQ(small.stages, nullptr);
  EXPECT_EQ(
      feature_error(small.executable->run({input_of(graph_.inputs[0].shape)}).value(), run(graph_)),
      0);
  EXPECT_NE(open({32}).stages, nullptr);
}

}  // namespace
}  // namespace hyps::worker::testing
