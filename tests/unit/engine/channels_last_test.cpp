// The passes over channels-last maps that are merged or reordered to save memory traffic.
#include <gmock/gmock.h>

#include "common/model/engine/narrow.hpp"
#include "tests/unit/engine/graphs.hpp"

namespace hyps::engine::test {
namespace {

using testing::Contains;
using testing::ElementsAre;
using testing::EndsWith;

// Compares the net with the reference, and one thread with three. Returns the kinds of its steps.
std::vector<std::string> checked_steps(Net& net, Kernels kernels = Kernels::xnnpack) {
  std::vector<std::string> steps;
  OneDnnOptions options{.threads = 1, .kernels = kernels};
  options.after_step = [&](const std::string& label) {
    steps.push_back(label.substr(label.find(": ") + 2));
  };
  const cnn::Graph graph = net.graph().value();
  const auto inputs = net.inputs();
  const auto threaded = make_onednn_engine(3, kernels);
  expect_like_reference(*threaded, graph, inputs);
  EXPECT_TRUE(same_bits(run_with(*make_onednn_engine(options), graph, inputs),
                        run_with(*threaded, graph, inputs)));
  return steps;
}

std::string silu(Net& net, const std::string& x) {
  return net.add("Mul", {x, net.add("Sigmoid", {x})});
}

std::string reshape(Net& net, const std::string& x, const Ints& shape) {
  return net.add("Reshape", {x, net.constant(cnn::Tensor::integers({std::ssize(shape)}, shape))});
}

TEST(ChannelsLast, EachResultGetsItsActivationAndResidualOnce) {
  struct Layer {
    cnn::Shape weights;
    std::int64_t groups = 1;
    std::int64_t stride = 1;
  };
  // Small weights; weights in several blocks, with a partial last one; depthwise; grouped.
  for (const Layer& layer : std::vector<Layer>{{{24, 20, 1, 1}},
                                               {{150, 200, 1, 1}},
                                               {{70, 48, 3, 3}, 1, 2},
                                               {{12, 1, 3, 3}, 12},
                                               {{12, 3, 3, 3}, 2}}) {
    for (const std::int64_t images : {1, 2}) {
      SCOPED_TRACE(cnn::to_string(layer.weights) + ", images: " + std::to_string(images));
      Net net(1);
      const auto x = net.input({images, layer.weights[1] * layer.groups, 13, 23});
      const Attributes attributes{{"group", layer.groups},
                                  {"strides", Ints(2, layer.stride)},
                                  {"pads", Ints(4, layer.weights[2] / 2)}};
      const auto residual = net.conv(x, layer.weights, attributes);
      net.output(net.add("Add", {residual, silu(net, net.conv(x, layer.weights, attributes))}));
      net.output(residual);
      EXPECT_THAT(checked_steps(net), ElementsAre("copy", "xnnpack", "xnnpack", "copy", "copy"));
    }
  }
}

TEST(ChannelsLast, AResidualAfterWinogradIsAdded) {
  Net net(2);
  const auto x = net.conv(net.input({1, 8, 32, 32}), {32, 8, 1, 1});
  net.output(net.add("Add", {x, silu(net, net.conv(x, {32, 32, 3, 3}, kSame))}));
  EXPECT_THAT(checked_steps(net), Contains("winograd"));
}

TEST(ChannelsLast, AProductAppliesItsActivation) {
  Net net(3);
  net.output(
      net.add("Tanh", {net.add("MatMul", {net.input({1, 37, 160}), net.weight({160, 200})})}));
  EXPECT_THAT(checked_steps(net), ElementsAre("copy", "xnnpack"));
}

TEST(ChannelsLast, TheFirstLayerReadsThePlainImage) {
  for (const std::int64_t outputs : {8, 16, 24, 40}) {
    for (const std::int64_t images : {1, 2}) {
      Net net(4);
      const Attributes attributes{
          {"pads", Ints{1, 2, 0, 1}}, {"strides", Ints{2, 2}}, {"dilations", Ints{1, 2}}};
      const auto x = net.input({images, 3, 21, 30});
      const auto first = silu(net, net.conv(x, {outputs, 3, 3, 3}, attributes));
      const auto second = net.add("HardSwish", {net.conv(x, {8, 3, 3, 3}, attributes)});
      net.output(net.add("Concat", {second, first}, {{"axis", std::int64_t{1}}}));
      net.use_opset(14);
      const auto steps = checked_steps(net);
      EXPECT_EQ(steps.at(0) == "by rows", NarrowConvolution::is_possible());
    }
  }
}

TEST(ChannelsLast, AConvolutionWithoutInputChannelsGivesItsBias) {
  Net net(1);
  const auto index = [&](std::int64_t i) {
    return net.constant(cnn::Tensor::integers({1}, Ints{i}));
  };
  const auto none = net.add("Slice", {net.input({1, 3, 8, 8}), index(0), index(0), index(1)});
  net.output(net.conv(none, {16, 0, 3, 3}));
  EXPECT_THAT(checked_steps(net), Contains("reference"));
}

TEST(ChannelsLast, NearestResizingTakesOnePass) {
  Net net(5);
  const auto x = net.conv(net.input({2, 8, 5, 7}), {6, 8, 1, 1});
  net.output(net.add("Resize", {x, "", net.constant(cnn::Tensor::floats({4}, {1, 1, 2, 1.5F}))}));
  EXPECT_THAT(checked_steps(net), ElementsAre("copy", "xnnpack", "resize", "copy"));
}

// The head of YOLOv8 and its successors, on two levels with 4 x 16 bins and 5 classes.
Net detector_head(const Ints& permutation) {
  constexpr std::int64_t kAnchors = 12 * 9 + 5 * 3;
  const Attributes channels{{"axis", std::int64_t{1}}};
  Net net(6);
  std::vector<std::string> levels;
  for (const cnn::Shape& shape : {cnn::Shape{1, 8, 12, 9}, cnn::Shape{1, 8, 5, 3}}) {
    const auto x = net.input(shape);
    const auto both =
        net.add("Concat", {net.conv(x, {64, 8, 1, 1}), net.conv(x, {5, 8, 1, 1})}, channels);
    levels.push_back(reshape(net, both, {1, 69, -1}));
  }
  const auto all = net.add("Concat", levels, {{"axis", std::int64_t{2}}});
  const auto parts = net.add_with_outputs(
      "Split", {all, net.constant(cnn::Tensor::integers({2}, {64, 5}))}, channels, 2);
  const auto bins =
      net.add("Transpose", {reshape(net, parts[0], {1, 4, 16, kAnchors})}, {{"perm", permutation}});
  const auto sides = net.conv(net.add("Softmax", {bins}, channels), {1, 16, 1, 1}, {}, false);
  const auto boxes =
      net.add("Mul", {reshape(net, sides, {1, 4, kAnchors}), net.weight({1, kAnchors})});
  net.output(net.add("Concat", {boxes, net.add("Sigmoid", {parts[1]})}, channels));
  return net;
}

TEST(ChannelsLast, BoxesAndScoresAreDecodedInOnePassEach) {
  Net net = detector_head({0, 2, 1, 3});
  EXPECT_THAT(checked_steps(net), ElementsAre("copy", "xnnpack", "xnnpack", "copy", "xnnpack",
                                              "xnnpack", "expectation", "arithmetic", "function"));
  EXPECT_THAT(checked_steps(net, Kernels::onednn), Contains(EndsWith("expectation")));
}

TEST(ChannelsLast, AnotherOrderOfBoxesIsNotMistakenForIt) {
  Net net = detector_head({0, 2, 3, 1});
  EXPECT_THAT(checked_steps(net), Contains("softmax"));
}

}  // namespace
}  // namespace hyps::engine::test
