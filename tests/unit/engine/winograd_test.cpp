// 3x3 convolutions in Winograd's form, with what follows them, on maps that lie in either way.
#include <gmock/gmock.h>

#include "common/model/cnn/region.hpp"
#include "tests/unit/engine/graphs.hpp"

namespace hyps::engine::test {
namespace {

using testing::Contains;
using testing::HasSubstr;

struct Map {
  std::string name;
  cnn::Shape x;
  std::int64_t outputs = 0;
  Ints pads;
};

const std::vector<Map>& maps() {
  static const std::vector<Map> kMaps{
      {"nine tiles", {1, 32, 12, 12}, 64, {1, 1, 1, 1}},
      {"parts of tiles", {1, 64, 13, 22}, 96, {1, 1, 1, 1}},
      {"no padding", {1, 48, 17, 14}, 64, {0, 0, 0, 0}},
      {"padding on some sides", {1, 32, 12, 12}, 32, {0, 2, 1, 0}},
      {"more tiles than a piece has", {1, 32, 45, 37}, 32, {1, 1, 1, 1}},
      {"images", {3, 64, 9, 10}, 64, {1, 1, 1, 1}},
  };
  return kMaps;
}

class Winograd : public testing::TestWithParam<Kernels> {
 protected:
  // Within a few units in the last place of what the operators' definition gives.
  void expect_close(const cnn::Graph& graph, const std::vector<cnn::Tensor>& inputs) {
    std::vector<std::string> steps;
    OneDnnOptions options;
    options.threads = 2;
    options.kernels = GetParam();
    options.after_step = [&](const std::string& step) { steps.push_back(step); };
    const auto actual = run_with(*make_onednn_engine(options), graph, inputs);
    const auto expected = cnn::run_reference(graph, inputs).value();
    ASSERT_EQ(actual.size(), expected.size());
    for (std::size_t i = 0; i < actual.size(); ++i) {
      EXPECT_LE(relative_error(actual[i], expected[i]), 3e-6) << "output " << i;
    }
    EXPECT_THAT(steps, Contains(HasSubstr("winograd")));
  }
};

TEST_P(Winograd, MatchesThePlainSum) {
  for (const auto& map : maps()) {
    SCOPED_TRACE(map.name);
    Net net(1);
    const auto x = net.input(map.x);
    net.output(net.conv(x, {map.outputs, map.x[1], 3, 3}, {{"pads", map.pads}}));
    expect_close(net.graph().value(), net.inputs());
  }
}

TEST_P(Winograd, DoesWhatFollowsTheConvolution) {
  const Attributes pads{{"pads", Ints{1, 1, 1, 1}}};
  for (const std::string function : {"Relu", "LeakyRelu", "HardSwish"}) {
    for (const bool adds : {false, true}) {
      SCOPED_TRACE(function + (adds ? " of a sum" : ""));
      Net net(2);
      net.use_opset(14);
      const auto x = net.conv(net.input({1, 32, 11, 14}), {64, 32, 3, 3}, pads);
      auto y = net.norm(net.conv(x, {64, 64, 3, 3}, pads, false), 64);
      if (adds) y = net.add("Add", {y, net.conv(x, {64, 64, 1, 1})});
      net.output(net.add(function, {y}));
      expect_close(net.graph().value(), net.inputs());
    }
  }
}

TEST_P(Winograd, WritesIntoAConcatenation) {
  const Attributes pads{{"pads", Ints{1, 1, 1, 1}}};
  Net net(3);
  const auto x = net.conv(net.input({1, 32, 10, 10}), {64, 32, 1, 1});
  const auto joined = net.add("Concat",
                              {net.conv(x, {64, 64, 3, 3}, pads), net.conv(x, {32, 64, 1, 1}),
                               net.conv(x, {96, 64, 3, 3}, pads)},
                              {{"axis", std::int64_t{1}}});
  net.output(net.conv(joined, {64, 192, 3, 3}, pads));
  expect_close(net.graph().value(), net.inputs());
}

// [output][input][3][3], each window's weights adding up to nothing in the first `fine` outputs.
cnn::Tensor windows(Random& random, const cnn::Shape& shape, std::int64_t fine) {
  std::vector<float> values;
  for (std::int64_t window = 0; window < shape[0] * shape[1]; ++window) {
    std::array<float, 9> weights{};
    float sum = 0;
    for (float& weight : weights) sum += weight = random.uniform(-1, 1);
    for (const float weight : weights) {
      values.push_back(window < fine * shape[1] ? weight - sum / 9 : weight);
    }
  }
  return cnn::Tensor::floats(shape, std::move(values));
}

// The map varies by a thirtieth, so results are small beside what Winograd adds up: its form of the
// whole would be 5e-5 away from the plain sum of a part that is too small for it.
TEST_P(Winograd, IsNotForWeightsThatCancelEachOther) {
  const cnn::Shape shape{1, 128, 16, 16};
  std::vector<std::string> steps;
  OneDnnOptions options;
  options.threads = 1;
  options.kernels = GetParam();
  options.after_step = [&](const std::string& step) { steps.push_back(step); };
  const auto engine = make_onednn_engine(options);
  const auto convolve = [&](const cnn::Tensor& x, const cnn::Tensor& weights) {
    Net net(0);
    const auto in = net.input(x.shape);
    net.output(net.add("Conv", {in, net.constant(weights)}));
    steps.clear();
    return run_with(*engine, net.graph().value(), {x})[0];
  };
  Random random(5);
  std::vector<float> values(static_cast<std::size_t>(cnn::element_count(shape)));
  for (float& value : values) value = random.uniform(0.97F, 1);
  const auto x = cnn::Tensor::floats(shape, std::move(values));
  for (const std::int64_t fine : {0, 1, 96}) {
    SCOPED_TRACE(std::to_string(fine) + " of 96 outputs");
    const auto weights = windows(random, {96, 128, 3, 3}, fine);
    const auto whole = convolve(x, weights);
    EXPECT_THAT(steps, Contains(HasSubstr(fine == 0 ? ": winograd" : "too fine for Winograd")));
    const auto row = convolve(cnn::crop(x, {{0, 1}, {0, 128}, {5, 8}, {0, 16}}), weights);
    EXPECT_LE(relative_error(row, cnn::crop(whole, {{0, 1}, {0, 96}, {5, 6}, {0, 14}})),
              kTolerance);
    const auto slice = convolve(x, cnn::crop(weights, {{0, 32}, {0, 128}, {0, 3}, {0, 3}}));
    EXPECT_THAT(steps, Contains(HasSubstr(fine == 0 ? ": winograd" : "too fine for Winograd")));
    EXPECT_LE(relative_error(slice, cnn::crop(whole, {{0, 1}, {0, 32}, {0, 14}, {0, 14}})),
              kTolerance);
  }
}

// On ARM oneDNN's maps are neither blocked nor are their channels innermost.
#if defined(__aarch64__)
const auto kSets = testing::Values(Kernels::xnnpack);
#else
const auto kSets = testing::Values(Kernels::onednn, Kernels::xnnpack);
#endif
INSTANTIATE_TEST_SUITE_P(Either, Winograd, kSets, [](const auto& kernels) {
  return kernels.param == Kernels::onednn ? "Blocked" : "ChannelsInnermost";
});

}  // namespace
}  // namespace hyps::engine::test
