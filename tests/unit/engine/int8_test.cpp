// Dynamic layers and integer convolutions, against the reference and against float.
#include <gmock/gmock.h>

#include <numeric>
#include <set>

#include "common/base/file.hpp"
#include "common/model/cnn/dynamic_layers.hpp"
#include "common/model/engine/integer/multiplier.hpp"
#include "common/model/engine/integer/product.hpp"
#include "graphs.hpp"

namespace hyps::engine::test {
namespace {

cnn::Tensor int8_weights(Random& random, const cnn::Shape& shape, int largest) {
  std::vector<std::int8_t> levels(static_cast<std::size_t>(cnn::element_count(shape)));
  for (auto& level : levels) level = static_cast<std::int8_t>(random.between(-largest, largest));
  return {cnn::DType::i8, shape, Blob::of(std::move(levels))};
}

std::int64_t one_of(Random& random, const Ints& choices) {
  return choices[random.below(choices.size())];
}

// With `largest` above 64, pairs of products overflow 16 bits.
std::string add_dynamic(Net& net, const std::string& x, const cnn::Shape& w, int largest,
                        const Attributes& attributes = {}) {
  return net.add(w.size() == 4 ? "DynamicConv" : "DynamicMatMul",
                 {x, net.constant(int8_weights(net.random(), w, largest)), net.weight({w[0]}),
                  net.weight({w[0]})},
                 attributes);
}

Attributes any_window(Random& random) {
  const auto some = [&](int count, int least, int most) {
    Ints numbers;
    while (std::ssize(numbers) < count) numbers.push_back(random.between(least, most));
    return numbers;
  };
  return {{"strides", some(2, 1, 2)}, {"dilations", some(2, 1, 2)}, {"pads", some(4, 0, 3)}};
}

void expect_right_with_any_threads(Net& net, const std::string& y) {
  net.output(y);
  const cnn::Graph graph = net.graph().value();
  const auto inputs = net.inputs();
  const auto alone = make_onednn_engine(1);
  expect_like_reference(*alone, graph, inputs);
  EXPECT_TRUE(
      same_bits(run_with(*alone, graph, inputs), run_with(*make_onednn_engine(3), graph, inputs)));
}

double mean_distance(std::span<const float> a, std::span<const float> b) {
  const auto distance = [](double x, double y) { return std::abs(x - y); };
  return std::inner_product(a.begin(), a.end(), b.begin(), 0.0, std::plus(), distance) /
         static_cast<double>(a.size());
}

// The nodes that have a step whose label contains the text.
std::set<std::string> steps_of(const cnn::Graph& graph, const std::vector<cnn::Tensor>& inputs,
                               std::string_view text = "") {
  std::set<std::string> steps;
  OneDnnOptions options;
  options.threads = 1;
  options.after_step = [&](const std::string& step) {
    if (step.contains(text)) steps.insert(step.substr(0, step.find(':')));
  };
  run_with(*make_onednn_engine(options), graph, inputs);
  return steps;
}

TEST(Int8, DynamicConvolutionsMatchTheReference) {
  for (std::uint64_t seed = 0; seed < 40; ++seed) {
    SCOPED_TRACE(seed);
    Net net(seed);
    Random& random = net.random();
    const std::int64_t channels = one_of(random, {1, 3, 7, 16, 21, 64});
    const auto x =
        net.input({random.between(1, 2), channels, random.between(5, 9), random.between(5, 14)});
    const cnn::Shape w{one_of(random, {1, 9, 70}), channels, random.between(1, 3),
                       random.between(1, 3)};
    const auto y = add_dynamic(net, x, w, seed % 2 == 0 ? 64 : 127, any_window(random));
    expect_right_with_any_threads(net, seed % 3 == 0 ? net.add("Relu", {y}) : y);
  }
}

// Only processors without dot products use Winograd. Others must stay as close to the floats.
TEST(Int8, InexactDynamicConvolutionsAreCloseToTheFloats) {
  for (const Ints& sizes : {Ints{32, 70}, {48, 64}, {80, 136}}) {
    SCOPED_TRACE(cnn::to_string(sizes));
    Net net(3);
    const auto residual = net.add("Abs", {net.input({2, sizes[1], 30, 37})});
    const auto y = net.conv(net.input({2, sizes[0], 30, 37}), {sizes[1], sizes[0], 3, 3}, kSame);
    net.output(net.add("Relu", {net.add("Add", {y, residual})}));
    const cnn::Graph floats = net.graph().value();
    cnn::Graph int8 = cnn::with_dynamic_layers(floats, cnn::dynamic_candidates(floats)).value();
    ASSERT_TRUE(cnn::has_int8_layers(int8));
    const auto inputs = net.inputs();
    const auto engine = make_onednn_engine(1);
    const auto expected = run_with(*engine, floats, inputs);
    const auto exact = run_with(*engine, int8, inputs);
    int8.may_skip_rounding = true;
    const auto inexact = run_with(*engine, int8, inputs);
    EXPECT_EQ(same_bits(inexact, exact), has_dot_products());
    EXPECT_TRUE(same_bits(inexact, run_with(*make_onednn_engine(3), int8, inputs)));
    EXPECT_LE(mean_distance(inexact[0].f32(), expected[0].f32()),
              mean_distance(exact[0].f32(), expected[0].f32()));
  }
}

TEST(Int8, DynamicProductsMatchTheReference) {
  // The last has more weights than one step holds.
  for (const Ints& sizes : {Ints{1, 5, 3}, {7, 130, 65}, {301, 48, 300}, {2, 1024, 4200}}) {
    for (const std::string activation : {"Relu", "Tanh"}) {
      SCOPED_TRACE(cnn::to_string(sizes) + activation);
      Net net(1);
      const auto residual = net.add("Abs", {net.input({1, sizes[0], sizes[2]})});
      const auto y = add_dynamic(net, net.input({1, sizes[0], sizes[1]}), {sizes[2], sizes[1]}, 64);
      // Tanh would magnify the rounding of large sums, so it only meets the smallest ones.
      if (activation == "Tanh" && sizes[1] > 5) continue;
      expect_right_with_any_threads(net, activation == "Relu"
                                             ? net.add("Relu", {net.add("Add", {y, residual})})
                                             : net.add("Add", {net.add("Tanh", {y}), residual}));
    }
  }
}

TEST(Int8, IntegerConvolutionsAndTheirSumHaveTheBitsOfTheReference) {
  for (std::uint64_t seed = 0; seed < 30; ++seed) {
    SCOPED_TRACE(seed);
    Net net(seed);
    Random& random = net.random();
    const std::int64_t channels = one_of(random, {3, 16, 21, 64});
    const auto x = net.input({1, channels, 17, 19});
    const cnn::Shape w{70, channels, random.between(1, 3), random.between(1, 3)};
    Attributes attributes = any_window(random);
    attributes["scale"] = 0.009F;
    attributes["zero_point"] = random.between(-20, 20);
    const auto convolve = [&] {
      attributes["output_scale"] = random.uniform(0.01F, 0.1F);
      return net.add("IntegerConv",
                     {x, net.constant(int8_weights(random, w, seed % 2 == 0 ? 64 : 127)),
                      net.constant(cnn::Tensor::floats({70}, std::vector<float>(70, -900))),
                      net.constant(cnn::Tensor::floats({70}, std::vector<float>(70, 0.001F)))},
                     attributes);
    };
    net.output(net.add("Quantise", {net.add("Add", {convolve(), convolve()})}, {{"scale", 0.07F}}));
    const cnn::Graph graph = net.graph().value();
    const auto inputs = net.inputs();
    EXPECT_TRUE(same_bits(run_with(*make_onednn_engine(2), graph, inputs),
                          cnn::run_reference(graph, inputs).value()));
  }
}

// Two residual blocks. The second one's input is also an output if `keeps_residual` is set.
cnn::Graph residual_blocks(Net& net, bool keeps_residual) {
  Random& random = net.random();
  const std::int64_t channels = one_of(random, {16, 22, 64});
  const auto convolve = [&](const std::string& x, std::int64_t taps, std::int64_t stride,
                            std::int64_t input_zero, std::int64_t output_zero) {
    const auto each = [&](float value) {
      return net.constant(cnn::Tensor::floats(
          {channels}, std::vector<float>(static_cast<std::size_t>(channels), value)));
    };
    const float multiplier = 0.02F / std::sqrt(static_cast<float>(channels * taps * taps));
    const auto w = net.constant(int8_weights(random, {channels, channels, taps, taps}, 64));
    return net.add("IntegerConv", {x, w, each(300), each(multiplier)},
                   {{"scale", 0.01F},
                    {"zero_point", input_zero},
                    {"output_scale", 0.01F},
                    {"output_zero_point", output_zero},
                    {"strides", Ints(2, stride)},
                    {"pads", Ints(4, taps / 2)}});
  };
  constexpr std::int64_t kRelu = cnn::Quantiser::kLowest;
  auto x = convolve(net.input({1, channels, 61, 70}), 1, 1, random.between(-20, 20), kRelu);
  x = convolve(x, 3, random.between(1, 2), kRelu, kRelu);
  for (int block = 0; block < 2; ++block) {
    if (block == 1 && keeps_residual) net.output(x);
    const auto y = convolve(convolve(x, 3, 1, kRelu, kRelu), 1, 1, kRelu, random.between(-20, 20));
    x = net.add("Quantise", {net.add("Add", {x, y})}, {{"scale", 0.01F}, {"zero_point", kRelu}});
  }
  net.output(x);
  return net.graph().value();
}

TEST(Int8, FusedConvolutionsAreWithinRoundingOfTheReference) {
  for (std::uint64_t seed = 0; seed < 8; ++seed) {
    SCOPED_TRACE(seed);
    Net net(seed);
    cnn::Graph graph = residual_blocks(net, seed % 2 == 1);
    const auto inputs = net.inputs();
    const auto expected = run_with(*make_onednn_engine(1), graph, inputs);
    const std::size_t exact_steps = steps_of(graph, inputs, " int8").size();
    graph.may_skip_rounding = true;
    const auto actual = run_with(*make_onednn_engine(1), graph, inputs);
    EXPECT_TRUE(same_bits(actual, run_with(*make_onednn_engine(3), graph, inputs)));
    for (std::size_t i = 0; i < actual.size(); ++i) {
      const auto values = expected[i].f32();
      EXPECT_GT(mean_distance(values, std::vector<float>(values.size())), 0.1);
      EXPECT_LT(mean_distance(values, actual[i].f32()), 0.01);  // This is one level.
    }
    // Only the sum whose residual is kept still needs a step.
    const bool is_fused =
        int8_library(/*prefers_xnnpack=*/make_onednn_engine(1)->packer().contains("XNNPACK")) ==
        Int8Library::onednn;
    EXPECT_EQ(steps_of(graph, inputs, " int8").size(), is_fused ? seed % 2 : exact_steps);
  }
}

// A block of a transformer, after a convolution with a frozen norm.
cnn::Graph convolution_and_products(Net& net) {
  auto x = net.conv(net.input({1, 16, 8, 8}), {64, 16, 3, 3}, kSame, /*bias=*/false);
  x = net.add("Relu", {net.add("Mul", {net.norm(x, 64), net.weight({64, 1, 1})})});
  x = net.add("Reshape", {x, net.constant(cnn::Tensor::integers({2}, {64, 64}))});
  auto y = net.add("Add", {net.add("MatMul", {x, net.weight({64, 200})}), net.weight({200})});
  y = net.add("Gemm", {net.add("Relu", {y}), net.weight({64, 200}), net.weight({64})},
              {{"transB", std::int64_t{1}}});
  net.output(net.add(
      "MatMul", {net.add("Add", {net.add("Mul", {net.weight({64}), y}), x}), net.weight({64, 2})}));
  return net.graph().value();
}

TEST(Int8, LargeLayersBecomeDynamicAndTakeInWhatFollows) {
  Net net(2);
  const cnn::Graph floats = convolution_and_products(net);
  const auto layers = cnn::dynamic_candidates(floats);
  EXPECT_EQ(layers.size(), 3U);
  const cnn::Graph int8 = cnn::with_dynamic_layers(floats, layers).value();
  EXPECT_LT(cnn::cost_of(int8).weight_bytes, cnn::cost_of(floats).weight_bytes * 3 / 10);
  const auto inputs = net.inputs();
  const double error = relative_error(run_with(*make_onednn_engine(1), int8, inputs)[0],
                                      cnn::run_reference(floats, inputs).value()[0]);
  EXPECT_TRUE(error > 0 && error < 0.03) << error;
  for (const cnn::Node& node : floats.nodes) {
    if (node.op == "Conv" || node.op == "MatMul" || node.op == "Gemm" || node.op == "Reshape")
      continue;
    EXPECT_FALSE(steps_of(int8, inputs).contains(node.name)) << node.op;
  }
}

TEST(Int8, ARowOfZerosGivesTheBiasAndNaNReachesOnlyItsOwnRow) {
  Net net(3);
  net.output(add_dynamic(net, net.input({3, 40}), {8, 40}, 64));
  const cnn::Graph graph = net.graph().value();
  std::vector<float> x(120);
  x[47] = NAN;
  x[99] = -INFINITY;
  const cnn::Tensor y =
      run_with(*make_onednn_engine(1), graph, {cnn::Tensor::floats({3, 40}, x)})[0];
  EXPECT_TRUE(
      std::ranges::equal(y.f32().first(8), graph.weights.at(graph.nodes[0].inputs[2]).f32()));
  EXPECT_TRUE(
      std::ranges::none_of(y.f32().subspan(8), [](float value) { return std::isfinite(value); }));
}

TEST(Int8, WeightsStreamFromAPackedFileWithTheSameBits) {
  Net net(4);
  net.output(add_dynamic(net, net.input({30, 1024}), {600, 1024}, 64));
  const cnn::Graph graph = net.graph().value();
  const auto inputs = net.inputs();
  const auto expected = run_with(*make_onednn_engine(1), graph, inputs);
  const TemporaryFolder folder;
  Packing packing{folder.path() / "packed", digest_of("key"), {}};
  for (const int threads : {1, 3}) {
    const auto engine = make_onednn_engine(threads);
    const auto executable = engine->compile(graph, packing).value();
    EXPECT_GT(executable->footprint().streamable, 590U * 1024);
    executable->keep_weights(0);
    EXPECT_TRUE(same_bits(executable->run(inputs).value(), expected));
    packing.ready =
        std::make_shared<PackedFile>(PackedFile::open(packing.file, packing.key).value());
  }
}

}  // namespace
}  // namespace hyps::engine::test
