// The kernels that divide blocked maps by pixels: convolutions and max pooling.
#include <gmock/gmock.h>

#include "common/model/engine/narrow.hpp"
#include "tests/unit/engine/graphs.hpp"

namespace hyps::engine::test {
namespace {

using testing::Contains;
using testing::HasSubstr;

void expect_like_reference_by(const std::string& step, Net& net) {
  std::vector<std::string> steps;
  OneDnnOptions options;
  options.threads = 2;
  options.kernels = Kernels::onednn;
  options.after_step = [&](const std::string& label) { steps.push_back(label); };
  expect_like_reference(*make_onednn_engine(options), net.graph().value(), net.inputs());
  if (NarrowConvolution::is_possible()) {
    EXPECT_THAT(steps, Contains(HasSubstr(step)));
  }
}

TEST(Rows, OfAPicture) {
  const std::vector<std::pair<cnn::Shape, Attributes>> layers{
      {{8, 3, 3, 3}, {}},
      {{16, 3, 3, 3}, {{"pads", Ints{1, 1, 1, 1}}, {"strides", Ints{2, 2}}}},
      {{24, 1, 7, 5}, {{"pads", Ints{3, 0, 2, 4}}, {"strides", Ints{1, 3}}}},
      {{40, 4, 2, 3}, {{"pads", Ints{0, 1, 1, 0}}, {"dilations", Ints{2, 3}}}},
      {{64, 3, 1, 1}, {{"strides", Ints{2, 1}}}},
  };
  for (const std::int64_t images : {1, 2}) {
    for (const auto& [weights, attributes] : layers) {
      SCOPED_TRACE(std::to_string(images) + " images, outputs: " + std::to_string(weights[0]));
      Net net(1);
      const auto x = net.input({images, weights[1], 23, 30});
      net.output(net.add("LeakyRelu", {net.conv(x, weights, attributes)}));
      expect_like_reference_by("by rows", net);
    }
  }
}

// oneDNN has only a product of matrices for it (AlexNet's), on plain maps, and a loop over single
// values for the pool behind such.
TEST(Rows, OfALargePaddedWindowAndThePoolBehindIt) {
  for (const std::string step : {"by rows", "largest values"}) {
    Net net(4);
    const auto x = net.conv(net.input({1, 3, 224, 224}), {16, 3, 11, 11},
                            {{"pads", Ints{2, 2, 2, 2}}, {"strides", Ints{4, 4}}});
    net.output(net.add("MaxPool", {net.add("Relu", {x})},
                       {{"kernel_shape", Ints{3, 3}}, {"strides", Ints{2, 2}}}));
    expect_like_reference_by(step, net);
  }
}

TEST(Rows, OfLargestValuesOfAPlainMap) {
  for (const std::int64_t channels : {8, 20, 64}) {
    Net net(5);
    net.output(net.add("MaxPool", {net.input({2, channels, 17, 15})},
                       {{"kernel_shape", Ints{3, 2}}, {"strides", Ints{2, 1}}}));
    expect_like_reference_by("largest values", net);
  }
}

TEST(Rows, ToFewChannels) {
  for (const std::int64_t outputs : {8, 16, 24}) {
    for (const std::string function : {"Relu", "HardSwish"}) {
      for (const bool adds : {false, true}) {
        SCOPED_TRACE(function + " of " + std::to_string(outputs) + (adds ? " with a sum" : ""));
        Net net(2);
        net.use_opset(14);
        const auto wide = net.conv(net.input({2, 16, 13, 11}), {48, 16, 3, 3});
        auto y = net.norm(net.conv(wide, {outputs, 48, 1, 1}, {}, false), outputs);
        if (adds) y = net.add("Add", {y, net.conv(wide, {outputs, 48, 1, 1})});
        net.output(net.add(function, {y}));
        expect_like_reference_by("direct", net);
      }
    }
  }
}

TEST(Direct, HandlesEveryWindowAndRemainder) {
  Random random(6);
  for (int round = 0; round < 100; ++round) {
    SCOPED_TRACE("round " + std::to_string(round));
    const std::int64_t inputs = 8 * random.between(1, 12);
    const std::int64_t outputs = random.between(1, 70);
    const Ints window{random.between(1, 3), random.between(1, 3)};
    const Ints pads{random.between(0, window[0] - 1), random.between(0, window[1] - 1),
                    random.between(0, window[0] - 1), random.between(0, window[1] - 1)};
    Net net(7);
    const auto x =
        net.input({random.between(1, 2), inputs, random.between(9, 14), random.between(9, 40)});
    const auto y = net.conv(x, {outputs, inputs, window[0], window[1]},
                            {{"pads", pads}, {"strides", Ints{2, random.between(1, 2)}}});
    net.output(net.add("Mul", {y, net.add("Sigmoid", {y})}));
    expect_like_reference_by("direct", net);
  }
}

TEST(Direct, MultipliesMatricesOfAnyNumberOfRows) {
  for (const std::int64_t rows : {8, 13, 54, 55, 197}) {
    for (const std::int64_t transposed : {0, 1}) {
      SCOPED_TRACE(std::to_string(rows) + " rows");
      Net net(8);
      const auto weights = net.weight(transposed != 0 ? cnn::Shape{40, 264} : cnn::Shape{264, 40});
      const auto y = net.add("Gemm", {net.input({rows, 264}), weights, net.weight({40})},
                             {{"transB", transposed}, {"alpha", 0.5F}, {"beta", 2.0F}});
      net.output(net.add("Relu", {y}));
      expect_like_reference_by("direct", net);
    }
  }
}

TEST(Direct, RunsTheTapsOfAWideDilation) {
  Net net(9);
  net.output(net.conv(net.input({1, 64, 17, 17}), {72, 64, 3, 3},
                      {{"dilations", Ints{12, 12}}, {"pads", Ints{12, 12, 12, 12}}}));
  expect_like_reference_by("direct", net);
}

TEST(Blocks, WithPaddingChannelsCanUseWinograd) {
  for (const std::int64_t inputs : {12, 36, 61}) {
    Net net(10);
    net.output(net.conv(net.input({2, inputs, 26, 26}), {32, inputs, 3, 3}));
    expect_like_reference_by("winograd", net);
  }
}

TEST(Rows, OfLargestValues) {
  const std::vector<Attributes> windows{
      {{"kernel_shape", Ints{3, 3}}, {"strides", Ints{2, 2}}},
      {{"kernel_shape", Ints{3, 3}}, {"strides", Ints{2, 2}}, {"pads", Ints{1, 1, 1, 1}}},
      {{"kernel_shape", Ints{2, 2}}, {"strides", Ints{2, 2}}, {"ceil_mode", std::int64_t{1}}},
      {{"kernel_shape", Ints{5, 1}}, {"pads", Ints{4, 0, 1, 0}}},
      {{"kernel_shape", Ints{1, 13}}, {"strides", Ints{3, 1}}, {"pads", Ints{0, 6, 0, 6}}},
  };
  for (std::size_t i = 0; i < windows.size(); ++i) {
    SCOPED_TRACE("window " + std::to_string(i));
    Net net(3);
    const auto x =
        net.conv(net.input({2, 8, 17, 151}), {40, 8, 1, 1});  // wider than what is taken at a time
    net.output(net.add("MaxPool", {x}, windows[i]));
    expect_like_reference_by("largest values", net);
  }
}

}  // namespace
}  // namespace hyps::engine::test
