// Quantised models on integer kernels.
#include "common/base/compression/compress.hpp"
#include "common/model/engine/onednn/onednn_engine.hpp"
#include "tests/conformance/onnx/text_models.hpp"

namespace hyps::conformance {
namespace {

// Writes a network in QDQ form, in which every result is quantised.
class QdqWriter {
 public:
  explicit QdqWriter(const std::string& input) : inputs_(fmt::format("float[{}] x", input)) {}

  // Returns the name of the quantised result. Consecutive results have different parameters.
  std::string add(const std::string& node) {
    const std::size_t n = count_++;
    nodes_ += fmt::format(
        "r{0} = {1}  q{0} = QuantizeLinear(r{0}, s{2}, z{3})"
        "  d{0} = DequantizeLinear(q{0}, s{2}, z{3})\n",
        n, node, n % 2, n % 3);
    return fmt::format("d{}", n);
  }
  // Random weights from -127 to 127, with a scale for each output channel.
  std::string weights(int outputs, const std::string& rest) {
    const std::size_t n = count_++;
    inputs_ += fmt::format(", int8[{1},{2}] i{0}, float[{1}] u{0}", n, outputs, rest);
    nodes_ += fmt::format(
        "m{0} = Max(i{0}, lowest)  t{0} = Mul(u{0}, unit)"
        "  w{0} = DequantizeLinear<axis = 0>(m{0}, t{0})\n",
        n);
    return fmt::format("w{0}, u{0}", n);  // The scales also serve as the bias.
  }
  std::string conv(const std::string& x, int outputs, const std::string& filter,
                   const std::string& attributes = "group = 1") {
    return add(fmt::format("Conv<{}>({}, {})", attributes, x, weights(outputs, filter)));
  }
  std::string swish(const std::string& x) {
    return add(fmt::format("Mul({0}, {1})", x, add(fmt::format("Sigmoid({})", x))));
  }
  void write(const std::string& nodes) { nodes_ += nodes + "\n"; }

  [[nodiscard]] cnn::Graph graph(const std::string& result, int opset = 17,
                                 onnx::Rounding rounding = onnx::Rounding::reproducible) const {
    return checked(load_text(
        fmt::format(
            "({}) => (float y) <float s0 = {{0.02}}, float s1 = {{0.031}}, int8 z0 = {{-3}},"
            "uint8 z1 = {{100}}, int8 z2 = {{20}}, int8 lowest = {{-127}},"
            "float unit = {{0.002}}, int64[3] tokens = {{1, 32, 400}}, int64[3] rows = {{0, 32, "
            "-1}},"
            "int64[3] anchors = {{1, 32, -1}}, int64[4] bins = {{1, 4, 8, -1}},"
            "float[4] twice = {{1, 1, 2, 2}}> {{ {} y = Identity({}) }}",
            inputs_, nodes_, result),
        opset, rounding));
  }

 private:
  std::string inputs_;
  std::string nodes_;
  std::size_t count_ = 0;
};

// The blocks of a YOLO, on a map of 32 x 20 x 20.
std::string backbone(QdqWriter& net) {
  const std::string stem =
      net.swish(net.conv(net.add("Identity(x)"), 32, "3,3,3", "pads = [1,1,1,1], strides = [2,2]"));
  net.write(fmt::format("left, right = Split<axis = 1>({})", stem));
  const std::string right = net.add("Identity(right)");
  const std::string inner = net.swish(net.conv(right, 16, "1,3,3", "pads = [1,1,1,1], group = 16"));
  const std::string sum = net.add(fmt::format("Add({}, {})", right, inner));
  const std::string pooled =
      net.add(fmt::format("MaxPool<kernel_shape = [3,3], pads = [1,1,1,1]>({})", sum));
  const std::string joined =
      net.add(fmt::format("Concat<axis = 1>(left, {}, {}, {})", right, sum, pooled));
  net.write(fmt::format("mixed = Conv({}, {})", joined, net.weights(32, "64,1,1")));
  return net.add("Relu(mixed)");
}

// The backbone, then attention, pooling and a fully connected layer.
cnn::Graph whole_network(int opset = 17) {
  QdqWriter net("1,3,40,40");
  const std::string tokens = net.add(fmt::format("Reshape({}, tokens)", backbone(net)));
  const std::string turned = net.add(fmt::format("Transpose<perm = [0,2,1]>({})", tokens));
  const std::string scores = net.add(fmt::format("MatMul({}, {})", turned, tokens));
  const std::string shares = net.add(fmt::format("Softmax<axis = 2>({})", scores));
  net.write(fmt::format("mean = GlobalAveragePool({})",
                        net.add(fmt::format("MatMul({}, {})", tokens, shares))));
  const std::string row = net.add("Flatten(mean)");
  return net.graph(net.add(fmt::format("Gemm<transB = 1>({}, {})", row, net.weights(10, "32"))),
                   opset);
}

cnn::Graph backbone_network() {
  QdqWriter net("1,3,40,40");
  return net.graph(backbone(net));
}

std::int64_t count_of(const cnn::Graph& graph, const std::string& op) {
  return std::ranges::count(graph.nodes, op, &cnn::Node::op);
}

// Every value of the graph becomes an output, so that later rounding cannot hide a difference.
cnn::Graph with_all_outputs(cnn::Graph graph) {
  graph.outputs.clear();
  for (const cnn::Node& node : graph.nodes) graph.outputs.push_back(graph.value(node.outputs[0]));
  return graph;
}

void expect_the_bits_of_the_reference(const cnn::Graph& graph) {
  Random random(3);
  const auto inputs = test::random_inputs(graph, random);
  const auto expected = checked(cnn::run_reference(graph, inputs));
  for (const auto kernels : {engine::Kernels::automatic, engine::Kernels::xnnpack}) {
    for (const int threads : {1, 3}) {
      const auto outputs =
          checked(test::run_whole(graph, inputs, *engine::make_onednn_engine(threads, kernels)));
      for (std::size_t i = 0; i < outputs.size(); ++i) {
        EXPECT_TRUE(test::same_bits(outputs[i], expected[i])) << graph.outputs[i].name;
      }
    }
  }
}

TEST(IntegerNetwork, EveryEngineGivesTheBitsOfTheReference) {
  for (const int opset : {12, 17, 18}) {
    const cnn::Graph graph = whole_network(opset);
    EXPECT_EQ(count_of(graph, "IntegerConv"), 4);
    for (const char* op : {"Conv", "Gemm", "Clip", "Sigmoid", "Softmax", "GlobalAveragePool"}) {
      EXPECT_EQ(count_of(graph, op), 0) << op;
    }
    expect_the_bits_of_the_reference(graph);
    expect_the_bits_of_the_reference(with_all_outputs(graph));
    if (HasFailure()) return;
  }
}

std::vector<std::string> steps_of(const cnn::Graph& graph) {
  std::vector<std::string> steps;
  engine::OneDnnOptions options;
  options.after_step = [&](const std::string& step) {
    steps.push_back(step.substr(step.rfind(": ") + 2));
  };
  Random random(3);
  const auto engine = engine::make_onednn_engine(options);
  checked(test::run_whole(graph, test::random_inputs(graph, random), *engine));
  return steps;
}

TEST(IntegerNetwork, StaysInEightBitsFromItsInputToItsOutput) {
  QdqWriter net("1,3,40,40");
  const std::string fine = backbone(net);
  const std::string coarse = net.swish(net.conv(fine, 32, "32,2,2", "strides = [2,2]"));
  const std::string pooled =
      net.add(fmt::format("MaxPool<kernel_shape = [5,5], pads = [2,2,2,2]>({})", coarse));
  const std::string large = net.add(fmt::format("Resize({}, _, twice)", pooled));
  net.write(fmt::format("a, b = Split<axis = 1>({})  swapped = Concat<axis = 1>(b, a)", large));
  const std::string mixed = net.add(fmt::format("Sub({}, swapped)", fine));
  net.write(fmt::format("p = Reshape({}, rows)  q = Reshape({}, rows)",
                        net.add(fmt::format("Mul({}, {})", mixed, large)), coarse));
  const cnn::Graph graph = net.graph(net.add("Concat<axis = 2>(p, q)"));
  expect_the_bits_of_the_reference(graph);
  const auto steps = steps_of(graph);
  EXPECT_EQ(std::ranges::count(steps, "quantise"), 1) << testing::PrintToString(steps);
  EXPECT_EQ(std::ranges::count(steps, "dequantise"), 1) << testing::PrintToString(steps);
}

TEST(IntegerNetwork, DecodesDistributionsOfBoxSidesInEightBits) {
  QdqWriter net("1,3,40,40");
  const std::string anchors = net.add(fmt::format("Reshape({}, anchors)", backbone(net)));
  net.write(fmt::format("sides = Reshape({}, bins)  turned = Transpose<perm = [0,2,1,3]>(sides)",
                        anchors));
  const cnn::Graph graph = net.graph(net.conv(net.add("Softmax<axis = 1>(turned)"), 1, "8,1,1"));
  expect_the_bits_of_the_reference(graph);
  expect_the_bits_of_the_reference(with_all_outputs(graph));
  const auto steps = steps_of(graph);
  EXPECT_EQ(std::ranges::count(steps, "int8 softmax"), 1) << testing::PrintToString(steps);
  EXPECT_EQ(std::ranges::count(steps, "dequantise"), 1) << testing::PrintToString(steps);
  // The results themselves, which the convolution would blur.
  cnn::Graph shares = graph;
  const auto conv =
      std::ranges::find(shares.nodes.rbegin(), shares.nodes.rend(), "IntegerConv", &cnn::Node::op);
  shares.outputs.push_back(shares.value(conv->inputs[0]));
  expect_the_bits_of_the_reference(shares);
}

TEST(IntegerNetwork, FirstLayersOfAnyShapeGiveTheBitsOfTheReference) {
  for (const auto& [input, filter, attributes] : std::vector<std::array<std::string, 3>>{
           {"2,3,23,37", "3,7,7", "pads = [3,3,3,3], strides = [2,2]"},
           {"1,1,9,40", "1,3,3", "pads = [0,2,1,0]"},
           {"1,4,32,32", "4,4,4", "strides = [4,4]"},
           {"1,2,5,300", "2,1,2", "pads = [2,3,2,3], strides = [1,3]"},
           {"1,3,12,12", "3,3,3", "dilations = [2,2]"}}) {
    SCOPED_TRACE(input);
    QdqWriter net(input);
    expect_the_bits_of_the_reference(
        net.graph(net.conv(net.add("Identity(x)"), 8, filter, attributes)));
  }
}

TEST(IntegerNetwork, ReturnsToIntegersAfterAFloatLayerOnlyIfAllIsRounded) {
  QdqWriter net("1,3,24,24");
  net.write(fmt::format("first = Conv(x, {})", net.weights(16, "3,3,3")));
  const std::string second = net.conv(net.add("Identity(first)"), 16, "16,1,1");
  net.write(fmt::format("gate = Sigmoid({0})  active = Mul({0}, gate)", second));
  const std::string y = net.conv(net.add("Concat<axis = 1>(active, active)"), 8, "32,1,1");
  EXPECT_EQ(count_of(net.graph(y), "IntegerConv"), 0);
  const cnn::Graph graph = net.graph(y, 17, onnx::Rounding::all);
  EXPECT_EQ(count_of(graph, "IntegerConv"), 2);
  EXPECT_EQ(std::ranges::count(steps_of(graph), "quantise"), 1);
  Random random(3);
  const auto inputs = test::random_inputs(graph, random);
  const auto unrounded = checked(cnn::run_reference(net.graph(y), inputs));
  const auto rounded = checked(test::run_whole(graph, inputs, *engine::make_onednn_engine(1)));
  EXPECT_THAT(Floats(rounded[0].f32().begin(), rounded[0].f32().end()),
              testing::Pointwise(testing::FloatNear(0.1F),
                                 Floats(unrounded[0].f32().begin(), unrounded[0].f32().end())));
}

TEST(IntegerNetwork, FeatureMapsCompressToEightBits) {
  const cnn::Graph graph = backbone_network();
  Random random(3);
  const auto y = checked(
      test::run_whole(graph, test::random_inputs(graph, random), *engine::make_onednn_engine(1)));
  EXPECT_GT(std::set(y[0].f32().begin(), y[0].f32().end()).size(), 50U);
  EXPECT_LE(compression::compress(y[0].data.bytes()).size(), y[0].data.size() / 4);
}

TEST(IntegerNetwork, CanBeSlicedAndTiled) {
  const test::Tally tally = test::expect_plans_equal_the_whole(backbone_network(), 30);
  EXPECT_GT(tally.horizontal, 0);
  EXPECT_GT(tally.tiles, 0);
  (void)test::expect_plans_equal_the_whole(whole_network(), 10);
}

TEST(IntegerNetwork, FeatureMapsCrossCutsInEightBits) {
  const cnn::Graph graph = backbone_network();
  partition::Request request;
  request.model_name = "net";
  request.threshold.value = 1 << 30;
  for (const auto& layer : partition::layers_of(graph)) request.cut_after.push_back(layer.name);
  partition::Plan plan = checked(partition::make_plan(graph, request));
  partition::send_levels(graph, plan);
  ASSERT_GT(plan.partitions.size(), 4U);
  const TemporaryFolder folder;
  for (std::size_t i = 2; i + 1 < plan.partitions.size(); ++i) {
    for (const cnn::Value& input : plan.partitions[i].inputs) {
      EXPECT_EQ(input.type, cnn::DType::u8) << input.name;
    }
    const cnn::Graph part = checked(partition::extract(graph, plan, plan.partitions[i]));
    ASSERT_TRUE(onnx::save(part, folder.path() / "part.onnx").ok());
    expect_the_bits_of_the_reference(checked(onnx::load(folder.path() / "part.onnx")));
  }
  EXPECT_EQ(plan.partitions.back().inputs[0].type, cnn::DType::f32);

  partition::replicate(plan, {.replicas = 3, .quorum = 2});
  partition::send_levels(graph, plan);
  EXPECT_EQ(plan.partitions[2].inputs[0].type, cnn::DType::f32);
}

TEST(IntegerNetwork, IsSavedWithoutChange) {
  const cnn::Graph graph = whole_network();
  const TemporaryFolder folder;
  ASSERT_TRUE(onnx::save(graph, folder.path() / "model.onnx").ok());
  EXPECT_EQ(partition::digest_of(checked(onnx::load(folder.path() / "model.onnx"))),
            partition::digest_of(graph));
}

TEST(IntegerNetwork, LargeLayersStreamInEightBits) {
  QdqWriter net("1,4096");
  const std::string x = net.add("Identity(x)");
  const cnn::Graph graph =
      net.graph(net.add(fmt::format("Gemm<transB = 1>({}, {})", x, net.weights(1500, "4096"))));
  EXPECT_EQ(cnn::cost_of(graph).weight_bytes, 1500 * (4096 + 8));
  const TemporaryFolder folder;
  engine::Packing packing;
  packing.file = folder.path() / "packed";
  const auto executable = checked(engine::make_onednn_engine(2)->compile(graph, packing));
  EXPECT_LT(executable->footprint().weights, 6'500'000U);
  EXPECT_LT(executable->footprint().window, 4'500'000U);
  executable->keep_weights(0);
  Random random(1);
  const auto inputs = test::random_inputs(graph, random);
  EXPECT_TRUE(test::same_bits(checked(executable->run(inputs))[0],
                              checked(cnn::run_reference(graph, inputs))[0]));
}

// `nodes` compute r from d, which is x quantised in steps of 0.01. r is quantised alike.
cnn::Graph between_quantisers(const std::string& shape, const std::string& constants,
                              const std::string& nodes) {
  return checked(load_text(fmt::format(
      R"((float[{}] x) => (float y) <float s = {{0.01}}, int8 z = {{0}} {}> {{
        q = QuantizeLinear(x, s, z)  d = DequantizeLinear(q, s, z)  {}
        p = QuantizeLinear(r, s, z)  y = DequantizeLinear(p, s, z) }})",
      shape, constants, nodes)));
}

TEST(IntegerOperators, ComputeTheirFloatOperators) {
  const Floats x{0.5F, -1, 0.25F, 1};
  const std::vector<std::pair<std::string, Floats>> cases{
      {"r = Softmax(d)", {0.82F, 0.18F, 0.32F, 0.68F}},
      {"r = ReduceMean<axes = [1], keepdims = 0>(d)", {0.38F, 0}},
      {"r = MatMul(d, d)", {0, -1.28F, 0.38F, 0.75F}},
      {"g = Sigmoid(d)  r = Mul(d, g)", {0.31F, -0.27F, 0.14F, 0.73F}},
      {"v = DequantizeLinear(w, s)  r = MatMul(d, v)", {0.35F, -0.35F, 0.4F, -0.1F}}};
  for (const auto& [nodes, y] : cases) {
    const auto graph = between_quantisers("1,2,2", ", int8[2,2] w = {100, -60, 15, 5}", nodes);
    EXPECT_EQ(count_of(graph, "Clip"), 0) << nodes;
    EXPECT_THAT(compute(graph, x), is_near(y)) << nodes;
  }
}

// With AVX2, oneDNN saturates pairs of such products at 16 bits and returns about half.
TEST(IntegerOperators, LargestProductsDoNotSaturate) {
  const auto graph = checked(load_text(fmt::format(
      R"((float[1,64] x) => (float y)
        <float one = {{1}}, float s = {{16320}}, uint8 z = {{0}}, int8[64,1] w = {{{}}}> {{
        q = QuantizeLinear(x, one, z)  d = DequantizeLinear(q, one, z)  v = DequantizeLinear(w, one)
        r = MatMul(d, v)  p = QuantizeLinear(r, s, z)  y = DequantizeLinear(p, s, z) }})",
      fmt::join(std::vector(64, 127), ","))));
  EXPECT_EQ(count_of(graph, "IntegerConv"), 1);
  EXPECT_EQ(compute(graph, Floats(64, 255)), Floats{64 * 255 * 127});
}

TEST(IntegerOperators, ExtremeMultipliersAndBiasesAreHandled) {
  const auto graph = between_quantisers("1,1",
                                        ", int8[1,3] w = {1, 100, 1}, float[3] ws = "
                                        "{0.000000000001, 0.01, 100}, float[3] b = {0.7, 0, 0}",
                                        "v = DequantizeLinear<axis = 1>(w, ws)  r = Gemm(d, v, b)");
  EXPECT_EQ(count_of(graph, "IntegerConv"), 1);
  EXPECT_THAT(compute(graph, {0.01F}), is_near({0.7F, 0.01F, 1}));
}

TEST(IntegerOperators, ResultsThatDependOnTheProcessorAreNotRounded) {
  const auto graph = between_quantisers("1,2", ", float[2,1] w = {0.123, 0}", "r = MatMul(d, w)");
  EXPECT_EQ(count_of(graph, "Clip"), 1);
  EXPECT_THAT(compute(graph, {1, 1}), is_near({0.123F}));
}

TEST(IntegerOperators, AFinalSoftmaxKeepsSmallProbabilities) {
  const auto graph = checked(load_text(R"((float[1,2] x) => (float y) <float s = {1}> {
    q = QuantizeLinear(x, s)  d = DequantizeLinear(q, s)  y = Softmax(d) })"));
  EXPECT_NEAR(compute(graph, {0, 20})[0], std::exp(-20.0), 1e-12);
}

TEST(IntegerOperators, TiesGoToEvenAndNanToTheLowestLevel) {
  const auto graph = checked(load_text(R"((float[1,1,1,6] x) => (float y)
    <float s = {1}, int8 z = {3}> { q = QuantizeLinear(x, s, z)  y = DequantizeLinear(q, s, z) })"));
  EXPECT_EQ(compute(graph, {0.5F, 1.5F, -2.5F, NAN, INFINITY, -INFINITY}),
            (Floats{0, 2, -2, -131, 124, -131}));
}

}  // namespace
}  // namespace hyps::conformance
