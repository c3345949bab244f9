// The native kernels against the scalar reference, in every layout that they can receive.
#include <gmock/gmock.h>

#include <numbers>

#include "tests/unit/engine/sweep.hpp"

namespace hyps::engine::test {
namespace {

using testing::Contains;
using testing::HasSubstr;
using testing::Not;

std::string scalar_of(Net& net, float value) {
  return net.constant(cnn::Tensor::floats({}, {value}));
}
std::string list_of(Net& net, const Ints& values) {
  return net.constant(cnn::Tensor::integers({std::ssize(values)}, values));
}

cnn::Shape random_map_shape(Random& random) {
  const auto channels = random.below(2) == 0 ? 8 * random.between(1, 6) : random.between(1, 40);
  return {random.between(1, 2), channels, random.between(1, 9), random.between(1, 21)};
}

// A map that is plain, in a convolution's layout, channels-last, or a part of a wider map.
std::string map_in_any_layout(Net& net, const cnn::Shape& shape) {
  const std::int64_t channels = shape[1];
  switch (net.random().below(4)) {
    case 0:
      return net.input(shape);
    case 1:
      return net.conv(net.input(shape), {channels, channels, 1, 1});
    case 2:
      return net.add("Transpose", {net.input({shape[0], shape[2], shape[3], channels})},
                     {{"perm", Ints{0, 3, 1, 2}}});
    default:
      const auto wide = net.conv(net.input(shape), {channels + 32, channels, 1, 1});
      return net.add("Slice",
                     {wide, list_of(net, {16}), list_of(net, {16 + channels}), list_of(net, {1})});
  }
}

std::vector<std::string> step_labels(Net& net, Kernels kernels = Kernels::automatic) {
  std::vector<std::string> steps;
  OneDnnOptions options;
  options.threads = 2;
  options.kernels = kernels;
  options.after_step = [&](const std::string& label) { steps.push_back(label); };
  expect_like_reference(*make_onednn_engine(options), net.graph().value(), net.inputs());
  return steps;
}

TEST(Native, TransposesAnyAxes) {
  sweep(20000, 2, [](Net& net, Random& random) {
    const cnn::Shape shape = random_map_shape(random);
    Ints order{0, 1, 2, 3};
    for (std::size_t i = 1; i < order.size(); ++i) std::swap(order[i], order[random.below(i + 1)]);
    const auto y = net.add("Transpose", {map_in_any_layout(net, shape)}, {{"perm", order}});
    return perhaps_read(net, y, shape[static_cast<std::size_t>(order[1])]);
  });
}

TEST(Native, SlicesWithAnySteps) {
  sweep(21000, 2, [](Net& net, Random& random) {
    const cnn::Shape shape = random_map_shape(random);
    const auto axis = random.between(0, 3);
    const auto extent = shape[static_cast<std::size_t>(axis)];
    const auto step = Ints{1, 1, 1, 2, 3, -1, -2}[random.below(7)];
    const auto begin =
        random.below(2) == 0 ? random.between(0, extent - 1) : (extent - 1) / 16 * 16;
    const auto count =
        random.between(1, step > 0 ? (extent - 1 - begin) / step + 1 : begin / -step + 1);
    const auto end = begin + count * step;
    const auto y = net.add("Slice", {map_in_any_layout(net, shape), list_of(net, {begin}),
                                     list_of(net, {end < 0 ? -1000 : end}), list_of(net, {axis}),
                                     list_of(net, {step})});
    return perhaps_read(net, y, axis == 1 ? count : shape[1]);
  });
}

TEST(Native, PadsAnyAxes) {
  sweep(22000, 2, [](Net& net, Random& random) {
    const cnn::Shape shape = random_map_shape(random);
    Ints pads(8);
    for (auto& pad : pads) pad = random.between(0, 2);
    if (random.below(2) == 0) pads[0] = pads[1] = pads[4] = pads[5] = 0;
    auto y = net.add("Pad", {map_in_any_layout(net, shape), list_of(net, pads),
                             scalar_of(net, random.below(3) == 0 ? 0.5F : 0)});
    if (random.below(3) == 0) return y;
    return net.conv(y, {16, shape[1] + pads[1] + pads[5], 3, 3},
                    {{"strides", Ints(2, random.between(1, 2))}});
  });
}

TEST(Native, ResizesInEveryMode) {
  sweep(23000, 2, [](Net& net, Random& random) {
    const cnn::Shape shape = random_map_shape(random);
    const std::array<std::string, 3> modes{"nearest", "linear", "cubic"};
    const std::array<std::string, 3> coordinates{"half_pixel", "align_corners", "asymmetric"};
    const auto sizes =
        list_of(net, {shape[0], shape[1], random.between(1, 20), random.between(1, 40)});
    const auto y = net.add("Resize", {map_in_any_layout(net, shape), "", "", sizes},
                           {{"mode", modes[random.below(3)]},
                            {"coordinate_transformation_mode", coordinates[random.below(3)]}});
    return perhaps_read(net, y, shape[1]);
  });
}

TEST(Native, ReducesAdjacentAxes) {
  sweep(24000, 2, [](Net& net, Random& random) {
    const std::vector<Ints> axes{{2, 3}, {2, 3}, {1}, {3}, {2}, {0, 1}, {1, 2, 3}};
    const std::array<std::string, 3> ops{"ReduceMean", "ReduceMax", "ReduceSum"};
    net.use_opset(18);
    // Positive terms do not cancel, so the relative error is meaningful.
    const auto x = net.add("Abs", {map_in_any_layout(net, random_map_shape(random))});
    return net.add(ops[random.below(3)], {x, list_of(net, axes[random.below(axes.size())])},
                   {{"keepdims", random.between(0, 1)}});
  });
}

TEST(Native, AveragesALargeMapPrecisely) {
  Net net(1);
  const auto x = net.add(
      "Add", {net.conv(net.input({1, 3, 300, 300}), {20, 3, 1, 1}), scalar_of(net, 100.1F)});
  net.output(net.add("GlobalAveragePool", {x}));
  EXPECT_THAT(step_labels(net), Contains(HasSubstr("reduction")));
}

TEST(Native, NormalisesLayers) {
  sweep(25000, 2, [](Net& net, Random& random) {
    cnn::Shape shape = random_map_shape(random);
    shape[3] += 4;
    const auto axis = random.between(1, 3);
    const cnn::Shape normalised(shape.begin() + axis, shape.end());
    std::vector inputs{map_in_any_layout(net, shape), net.weight(normalised)};
    if (random.below(2) == 0) inputs.push_back(net.weight(normalised));
    net.use_opset(17);
    return net.add("LayerNormalization", inputs, {{"axis", axis}});
  });
}

TEST(Native, CombinesMapsOfDifferentLayouts) {
  sweep(26000, 2, [](Net& net, Random& random) {
    const cnn::Shape shape = random_map_shape(random);
    cnn::Shape other = shape;
    for (auto& extent : other) extent = random.below(4) == 0 ? 1 : extent;
    const auto a = map_in_any_layout(net, shape);
    const auto b = map_in_any_layout(net, other);
    return perhaps_read(
        net, net.add("Sub", random.below(2) == 0 ? std::vector{a, b} : std::vector{b, a}),
        shape[1]);
  });
}

TEST(Native, MultipliesActivationsWithBroadcastBatches) {
  sweep(27000, 2, [](Net& net, Random& random) {
    const auto depth = random.between(1, 40);
    const auto batch = [&] { return random.below(2) == 0 ? 1 : 3; };
    const auto a = net.input({batch(), batch(), random.between(1, 30), depth});
    return net.add("MatMul", {a, net.input({batch(), depth, random.between(4, 80)})});
  });
}

TEST(Native, ActivationsMatchTheReferenceOverTheirWholeRange) {
  const std::vector<std::pair<std::string, Attributes>> functions{
      {"Gelu", {}},
      {"Gelu", {{"approximate", std::string("tanh")}}},
      {"HardSigmoid", {}},
      {"Sigmoid", {}},
      {"Tanh", {}}};
  for (const auto& [op, attributes] : functions) {
    for (const float range : {1e-3F, 0.5F, 5.0F, 200.0F, 1e30F}) {
      SCOPED_TRACE(op + " up to " + std::to_string(range));
      Net net(1);
      net.use_opset(20);
      net.output(
          net.add(op, {net.add("Mul", {net.input({1003}), scalar_of(net, range)})}, attributes));
      EXPECT_THAT(step_labels(net), Not(Contains(HasSubstr("reference"))));
    }
  }
}

TEST(Native, KeepsNanAndInfinityAndMasksExactly) {
  const auto result_of = [](const std::string& op, const std::vector<float>& values) {
    Net net(1);
    net.output(net.add(op, {net.input({std::ssize(values)})}));
    const auto outputs = run_with(*make_onednn_engine(1), net.graph().value(),
                                  {cnn::Tensor::floats({std::ssize(values)}, values)});
    return std::vector(outputs.at(0).f32().begin(), outputs.at(0).f32().end());
  };
  for (const char* op : {"Relu", "Sigmoid", "Tanh", "Exp", "Softmax"})
    EXPECT_TRUE(std::isnan(result_of(op, {NAN, 1})[0])) << op;
  EXPECT_THAT(result_of("Exp", {-INFINITY, -200, 0, 89, INFINITY}),
              testing::ElementsAre(0, 0, 1, INFINITY, INFINITY));
  EXPECT_THAT(result_of("Softmax", {-INFINITY, 1000, -1e9F, 1000}),
              testing::ElementsAre(0, 0.5F, 0, 0.5F));
}

TEST(Native, RecognisesADecomposedGeluInAnyOrder) {
  for (int order = 0; order < 3; ++order) {
    Net net(1);
    const auto x = net.input({7, 50});
    const auto erf =
        net.add("Erf", {net.add("Div", {x, scalar_of(net, std::numbers::sqrt2_v<float>)})});
    std::vector factors{x, net.add("Add", {erf, scalar_of(net, 1)}), scalar_of(net, 0.5F)};
    std::rotate(factors.begin(), factors.begin() + order, factors.end());
    net.output(net.add("Mul", {net.add("Mul", {factors[0], factors[1]}), factors[2]}));
    EXPECT_EQ(step_labels(net).size(), 1U) << order;
  }
}

TEST(Native, FoldsZeroPaddingIntoTheConvolution) {
  for (const float value : {0.0F, 1.0F}) {
    Net net(1);
    const auto x = net.conv(net.input({1, 16, 9, 9}), {32, 16, 1, 1});
    const auto padded =
        net.add("Pad", {x, list_of(net, {0, 0, 0, 0, 0, 0, 1, 1}), scalar_of(net, value)});
    net.output(
        net.conv(padded, {32, 1, 3, 3}, {{"group", std::int64_t{32}}, {"strides", Ints{2, 2}}}));
    EXPECT_EQ(testing::Value(step_labels(net), Contains(HasSubstr(padded + ":"))), value != 0);
  }
}

// YOLO's C2f block: halves of one map, a residual on the second, and all of them concatenated.
struct SplitBlock {
  SplitBlock(Net& net, std::int64_t half) {
    const auto x = net.conv(net.input({1, 16, 12, 12}), {2 * half, 16, 1, 1});
    parts = net.add_with_outputs("Split", {x}, {{"axis", std::int64_t{1}}}, 2);
    const auto wide = net.conv(parts[1], {half, half, 3, 3}, kSame);
    const auto sum = net.add("Add", {net.conv(wide, {half, half, 1, 1}), parts[1]});
    whole = net.add("Concat", {parts[0], parts[1], net.add("Relu", {net.add("Neg", {sum})})},
                    {{"axis", std::int64_t{1}}});
    net.output(net.conv(whole, {16, 3 * half, 1, 1}));
  }
  std::vector<std::string> parts;
  std::string whole;
};

TEST(Native, SplitsAndReunitesChannelsOfAnyWidth) {
  for (std::int64_t half = 1; half <= 33; ++half) {
    SCOPED_TRACE(half);
    Net net(1);
    const SplitBlock block(net, half);
    const auto steps = step_labels(net);
    if (half % 16 != 0) continue;
    EXPECT_THAT(steps, Not(Contains(HasSubstr(block.parts[0] + ":"))));
    const auto is_copy = [&](const std::string& step) {
      return step.starts_with("n_" + block.whole + ":");
    };
    EXPECT_LE(std::ranges::count_if(steps, is_copy), 1) << "only the third part may be copied";
  }
}

TEST(Native, AViewIsNotOverwrittenByAResidual) {
  Net net(1);
  const auto input = net.input({1, 32, 6, 6});
  const auto x = net.conv(input, {32, 32, 1, 1});
  const auto view = net.add("Slice", {x, list_of(net, {0}), list_of(net, {16}), list_of(net, {1})});
  net.output(net.add("Add", {net.conv(input, {32, 32, 1, 1}), x}));
  net.output(net.conv(view, {16, 16, 1, 1}));
  EXPECT_THAT(step_labels(net), Not(Contains(HasSubstr(view + ":"))));
}

TEST(Native, SkipsTapsThatReadOnlyPadding) {
  for (const std::int64_t dilation : {5, 8, 12}) {
    Net net(1);
    const auto y = net.conv(net.input({2, 64, 11, 9}), {70, 64, 3, 3},
                            {{"dilations", Ints(2, dilation)}, {"pads", Ints(4, dilation)}});
    net.output(net.add("Relu", {net.norm(y, 70)}));
    const auto is_product = [](const std::string& step) { return step.ends_with("xnnpack"); };
    EXPECT_EQ(std::ranges::count_if(step_labels(net, Kernels::xnnpack), is_product),
              dilation == 12 ? 1 : 9);
  }
}

TEST(Native, RunsATransposedConvolutionWithoutOverlapAsAProduct) {
  Net net(1);
  const auto x = map_in_any_layout(net, {2, 19, 5, 7});
  const auto y = net.add("ConvTranspose", {x, net.weight({19, 10, 2, 3}), net.weight({10})},
                         {{"strides", Ints{2, 3}}});
  net.output(y);
  EXPECT_THAT(step_labels(net, Kernels::xnnpack), Contains("n_" + y + ": xnnpack"));
}

TEST(Native, EmbedsPatchesWhetherOrNotTheyTileTheRows) {
  sweep(28000, 2, [](Net& net, Random& random) {
    const auto patch = random.between(2, 5);
    const auto x = net.input({random.between(1, 2), 3, 11, 3 * patch + random.between(0, 1)});
    return net.conv(x, {8, 3, random.between(1, 4), patch}, {{"strides", Ints{2, patch}}});
  });
}

TEST(Native, LargeMapsGiveTheSameBitsForAnyThreadCount) {
  Net net(1);
  net.use_opset(20);
  const auto x = net.conv(net.input({1, 3, 61, 67}), {40, 3, 1, 1});
  const auto large = net.add("Resize", {x, "", "", list_of(net, {1, 40, 122, 134})},
                             {{"mode", std::string("linear")}});
  const auto scaled = net.add("Mul", {large, net.add("GlobalAveragePool", {large})});
  const auto tokens =
      net.add("Transpose", {net.add("Gelu", {scaled})}, {{"perm", Ints{0, 2, 3, 1}}});
  const auto normal = net.add("LayerNormalization", {tokens, net.weight({40})});
  const auto keys = net.add("Transpose", {tokens}, {{"perm", Ints{0, 1, 3, 2}}});
  net.output(net.add("MatMul", {normal, keys}));
  net.output(net.add("Softmax", {large}, {{"axis", std::int64_t{1}}}));
  EXPECT_THAT(step_labels(net), Not(Contains(HasSubstr("reference"))));
  const auto inputs = net.inputs();
  const auto run = [&](int threads) {
    return run_with(*make_onednn_engine(threads), net.graph().value(), inputs);
  };
  EXPECT_TRUE(same_bits(run(1), run(3)));
}

}  // namespace
}  // namespace hyps::engine::test
