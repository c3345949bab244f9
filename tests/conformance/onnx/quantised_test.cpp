// QDQ, QOperator and dynamically quantised models.
#include "common/cluster/voting/compare.hpp"
#include "tests/conformance/onnx/text_models.hpp"

namespace hyps::conformance {
namespace {

using testing::HasSubstr;

// Applies `nodes` to q, which is x quantised to the range from -13.1 to 12.4, and dequantises r.
Floats through(const std::string& nodes, const Floats& x) {
  const std::string head = R"((float[1,2] x) => (float y)
    <float s = {0.1}, int8 z = {3}, int8[2,2] w = {1, -2, 3, 4}, float[2] ws = {1, 0.5},
     int8[2] wz = {0, -2}, int32[2] bias = {10, -20}, int64[4] planes = {1, 1, 1, 2}> {
    q = QuantizeLinear(x, s, z) )";
  return compute(checked(load_text(head + nodes + " y = DequantizeLinear(r, s, z) }")), x);
}

TEST(Quantised, ActivationsAreRoundedAndSaturate) {
  EXPECT_THAT(through("r = Identity(q)", {-99, 99}), is_near({-13.1F, 12.4F}));
  EXPECT_THAT(through("r = Transpose(q)", {0.123F, 99}), is_near({0.1F, 12.4F}));
}

TEST(Quantised, QOperatorsComputeTheirFloatOperators) {
  const std::vector<std::pair<std::string, Floats>> cases{
      {"QLinearAdd(q, s, z, q, s, z, s, z)", {-2, 4}},
      {"QLinearMul(q, s, z, q, s, z, s, z)", {1, 4}},
      {"QLinearLeakyRelu<alpha = 0.5>(q, s, z, s, z)", {-0.5F, 2}},
      {"QLinearSigmoid(q, s, z, s, z)", {0.3F, 0.9F}},
      {"QLinearSoftmax<opset = 17>(q, s, z, s, z)", {0, 1}},
      {"QLinearConcat<axis = 1>(s, z, q, s, z, q, s, z)", {-1, 2, -1, 2}},
      {"QLinearGlobalAveragePool<channels_last = 0>(p, s, z, s, z)", {0.5F}},
      {"QLinearAveragePool<kernel_shape = [1, 2]>(p, s, z, s, z)", {0.5F}},
      {"QGemm(q, s, z, w, ws, wz, bias, s, z)", {6, 5}},
      {"QGemm<transB = 1>(q, s, z, w, ws, wz, bias, s, z)", {-4, 2.5F}}};
  for (const auto& [node, y] : cases) {
    EXPECT_THAT(through("p = Reshape(q, planes)  r = com.microsoft." + node, {-1, 2}), is_near(y))
        << node;
  }
}

TEST(Quantised, FloatWeightsAreRounded) {
  const auto graph = checked(load_text(R"((float[1,2] x) => (float y)
    <float[2,2] w = {1.4, -300, 5, 7}, float[2] s = {1, 2}> {
    z = Constant<value = int8[2] {0, 0}>()
    q = QuantizeLinear<axis = 0>(w, s, z)  d = DequantizeLinear<axis = 0>(q, s, z)
    t = Transpose(d)  y = MatMul(x, t) })"));
  EXPECT_EQ(compute(graph, {1, 1}), (Floats{-127, 12}));
}

TEST(Quantised, UnsupportedParametersAreRefused) {
  const std::vector<std::pair<std::string, std::string>> cases{
      {"y = QuantizeLinear(x, zero)", "must be positive"},
      {"y = QuantizeLinear(x, three)", "does not match axis 1"},
      {"y = QuantizeLinear<block_size = 2>(x, s)", "blocked quantisation"},
      {"y = QuantizeLinear<output_dtype = 5>(x, s)", "int8 or uint8"},
      {"y = DequantizeLinear(x, s)", "must be an integer tensor"},
      {"q = QuantizeLinear(x, s)  y = QLinearConv(q, s)", "QLinearConv"},
      {"q = QuantizeLinear(x, s)  y = Equal(q, q)", "dequantise it before this node"}};
  const std::string head = R"((float[1,2] x, float[3] three) => (float y)
    <float s = {1}, float zero = {0}> {)";
  for (const auto& [nodes, message] : cases) {
    EXPECT_THAT(refusal_of(head + nodes + "}"), HasSubstr(message));
  }
}

// A convolution from {0} to {1} in each format. Its weights include -128, so it runs in float32.
const std::map<std::string, const char*> kQuantisedLayers{
    {"Qdq", R"(
    {0}q = QuantizeLinear({0}, s, z)  {0}d = DequantizeLinear({0}q, s, z)
    {0}w = DequantizeLinear<axis = 0>(w, ws)  {1} = Conv({0}d, {0}w))"},
    {"QOperator", R"(
    {0}q = QuantizeLinear({0}, s, uz)  {0}c = QLinearConv({0}q, s, uz, w, ws, wz, s, uz)
    {1} = DequantizeLinear({0}c, s, uz))"},
    {"Dynamic", R"(
    {0}q, {0}s, {0}z = DynamicQuantizeLinear({0})  {0}m = Mul({0}s, column)
    {0}c = ConvInteger({0}q, w, {0}z, wz)  {0}f = Cast<to = 1>({0}c)  {1} = Mul({0}f, {0}m))"},
};

class QuantisedNetwork : public testing::TestWithParam<std::string> {
 protected:
  static cnn::Graph network(const char* layer = kQuantisedLayers.at(GetParam())) {
    const std::string head = R"((float[1,32,16,16] x, int8[32,32,3,3] w, float[32] u) => (float y)
      <float s = {0.05}, int8 z = {-3}, uint8 uz = {125}, int8 wz = {0}, float unit = {0.001},
       int64[3] channels = {32, 1, 1}> { ws = Mul(u, unit)  column = Reshape(ws, channels) )";
    return checked(load_text(head + fmt::format(fmt::runtime(layer), "x", "h") +
                             fmt::format(fmt::runtime(layer), "h", "y") + "}"));
  }
  static cnn::Tensor run(const cnn::Graph& graph, const std::unique_ptr<engine::Engine>& engine) {
    Random random(2);
    std::vector<cnn::Tensor> inputs = test::random_inputs(graph, random);
    Floats x(inputs[0].f32().begin(), inputs[0].f32().end());
    for (float& value : x)
      value = std::rint(value / 0.05F) * 0.05F;  // Rounding then changes nothing.
    inputs[0] = cnn::Tensor::floats(inputs[0].shape, x);
    return checked(test::run_whole(graph, inputs, *engine))[0];
  }
};

TEST_P(QuantisedNetwork, EqualsTheFloatNetwork) {
  const auto floats = network(R"(
    {0}c = Cast<to = 1>(w)  {0}t = Transpose<perm = [1, 0, 2, 3]>({0}c)  {0}m = Mul({0}t, column)
    {0}w = Transpose<perm = [1, 0, 2, 3]>({0}m)  {1} = Conv({0}, {0}w))");
  const auto engine = engine::make_reference_engine();
  EXPECT_LE(test::relative_error(run(network(), engine), run(floats, engine)), 1e-5);
}

TEST_P(QuantisedNetwork, HonestWorkersWithDifferentKernelsAgree) {
  const auto graph = network();
  const cnn::Tensor exact = run(graph, engine::make_reference_engine());
  for (const auto kernels : {engine::Kernels::automatic, engine::Kernels::xnnpack}) {
    const auto vote =
        voting::compare(run(graph, engine::make_onednn_engine(1, kernels)).data, exact.data);
    EXPECT_TRUE(vote.agree) << vote.text;
  }
}

TEST_P(QuantisedNetwork, CanBeSlicedAndTiled) {
  const test::Tally tally = test::expect_plans_equal_the_whole(network(), 20);
  EXPECT_GT(tally.horizontal, 0);
  EXPECT_GT(tally.tiles, 0);
}

TEST_P(QuantisedNetwork, PartitionsAreSavedInEightBitsWithoutLoss) {
  const auto graph = network();
  const auto engine = engine::make_onednn_engine(1);
  Random random(1);
  for (int i = 0; i < 10; ++i) {
    const auto plan = checked(
        partition::make_plan(graph, test::random_cuts(graph, partition::layers_of(graph), random)));
    for (const auto& part : plan.partitions) {
      if (!partition::has_layers(part.kind)) continue;
      const auto piece = checked(partition::extract(graph, plan, part));
      const TemporaryFolder folder;
      ASSERT_TRUE(onnx::save(piece, folder.path() / "model.onnx").ok());
      if (const auto weights = map_file(folder.path() / "weights.bin")) {
        EXPECT_LT(std::ssize(*weights), part.cost.parameters * 5 / 4);  // with alignment
      }
      EXPECT_TRUE(test::same_bits(run(checked(onnx::load(folder.path() / "model.onnx")), engine),
                                  run(piece, engine)));
    }
  }
}

INSTANTIATE_TEST_SUITE_P(Formats, QuantisedNetwork, testing::Values("Qdq", "QOperator", "Dynamic"),
                         [](const auto& format) { return format.param; });

}  // namespace
}  // namespace hyps::conformance
