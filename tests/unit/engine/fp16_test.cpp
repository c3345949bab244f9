// Graphs of Precision::fp16.
#include <gmock/gmock.h>

#include <cmath>

#include "common/base/file.hpp"
#include "common/model/engine/packed_file.hpp"
#include "tests/unit/engine/sweep.hpp"

namespace hyps::engine::test {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;

class Fp16 : public testing::Test {
 protected:
  void SetUp() override {
    if (!engine_->has_fp16()) GTEST_SKIP() << "this processor has no fp16 arithmetic";
  }
  static cnn::Graph graph_of(Net& net) {
    cnn::Graph graph = net.graph().value();
    graph.precision = cnn::Precision::fp16;
    return graph;
  }

  std::vector<std::string> steps_;
  const std::unique_ptr<Engine> engine_ = make_onednn_engine(
      {.threads = 1, .kernels = Kernels::xnnpack, .after_step = [this](const std::string& label) {
         steps_.push_back(label.substr(label.find(": ") + 2));
       }});
};

// Its weights keep the magnitude of the map.
std::string convolve(Net& net, const std::string& x, const cnn::Shape& shape,
                     std::int64_t groups = 1) {
  std::vector<float> weights(static_cast<std::size_t>(cnn::element_count(shape)));
  const float bound = std::sqrt(3 / static_cast<float>(shape[1] * shape[2] * shape[3]));
  for (float& weight : weights) weight = net.random().uniform(-bound, bound);
  return net.add("Conv",
                 {x, net.constant(cnn::Tensor::floats(shape, weights)), net.weight({shape[0]})},
                 {{"pads", Ints(4, shape[2] / 2)}, {"group", groups}});
}

// A random graph of maps of one size, in which any map may be read several times or be an output.
Net net_of_equal_maps(std::uint64_t seed) {
  struct Map {
    std::string name;
    std::int64_t channels = 0;
  };
  const Attributes channels{{"axis", std::int64_t{1}}};
  Net net(seed);
  Random& random = net.random();
  const auto below = [&](std::int64_t bound) {
    return static_cast<std::int64_t>(random.below(static_cast<std::uint64_t>(bound)));
  };
  const std::int64_t images = below(4) == 0 ? 2 : 1;
  std::vector<Map> maps{{net.input({images, 3, 6, 10}), 3}};
  const auto any = [&] {
    return maps[maps.size() - 1 - random.below(std::min<std::size_t>(maps.size(), 3))];
  };
  for (int i = 0; i < 12; ++i) {
    const auto [x, count] = any();
    const Map other = any();
    const std::int64_t kind = below(12);
    const std::int64_t outputs = below(2) == 0 ? 16 : 1 + below(20);
    const std::int64_t side = 1 + 2 * below(2);
    if (kind == 0 && count + other.channels < 100) {
      maps.push_back({net.add("Concat", {x, other.name}, channels), count + other.channels});
    } else if (kind == 1 && count > 1) {
      const auto parts = net.add_with_outputs(
          "Split", {x, net.constant(cnn::Tensor::integers({2}, {count / 2, count - count / 2}))},
          channels, 2);
      maps.insert(maps.end(), {{parts[0], count / 2}, {parts[1], count - count / 2}});
    } else if (kind == 2) {
      maps.push_back({net.add("Mul", {x, net.add("Sigmoid", {x})}), count});
    } else if (kind == 3) {
      maps.push_back({net.add(below(2) == 0 ? "Relu" : "Tanh", {x}), count});
    } else if (kind == 4) {
      maps.push_back(
          {net.add("Add", {x, convolve(net, other.name, {count, other.channels, side, side})}),
           count});
    } else if (kind == 5) {
      maps.push_back(
          {net.add("Mul", {net.add("Sigmoid", {net.add("GlobalAveragePool", {x})}), x}), count});
    } else if (kind == 6) {
      const auto large =
          net.add("Resize", {x, "", net.constant(cnn::Tensor::floats({4}, {1, 1, 2, 2}))});
      maps.push_back({net.add("MaxPool", {convolve(net, large, {outputs, count, 1, 1})},
                              {{"kernel_shape", Ints{2, 2}}, {"strides", Ints{2, 2}}}),
                      outputs});
    } else if (kind == 7) {
      maps.push_back({convolve(net, x, {count, 1, 3, 3}, count), count});
    } else if (kind == 8 && count == other.channels) {
      maps.push_back({net.add("Sub", {net.add("Relu", {x}), other.name}), count});
    } else {
      maps.push_back({convolve(net, x, {outputs, count, side, side}), outputs});
    }
  }
  net.output(convolve(net, maps.back().name, {4, maps.back().channels, 1, 1}));
  if (below(2) == 0) net.output(any().name);
  return net;
}

TEST_F(Fp16, RandomGraphsAreNearTheReferenceWithAnyThreads) {
  const auto threaded = make_onednn_engine(3, Kernels::xnnpack);
  for (std::uint64_t seed = 0; std::cmp_less(seed, kRounds) && !HasFailure(); ++seed) {
    SCOPED_TRACE("seed " + std::to_string(seed));
    Net net = net_of_equal_maps(seed);
    const cnn::Graph graph = graph_of(net);
    const auto inputs = net.inputs();
    const auto expected = cnn::run_reference(graph, inputs).value();
    const auto actual = run_with(*engine_, graph, inputs);
    ASSERT_EQ(actual.size(), expected.size());
    for (std::size_t i = 0; i < actual.size(); ++i)
      EXPECT_LT(relative_error(actual[i], expected[i]), 0.03);
    EXPECT_GT(relative_error(actual[0], expected[0]), kTolerance) << "it was computed in fp32";
    EXPECT_TRUE(same_bits(actual, run_with(*threaded, graph, inputs)));
    expect_like_reference(*threaded, net.graph().value(), inputs);
  }
}

TEST_F(Fp16, MapsStayFp16UntilTheLastConvolution) {
  Net net(1);
  const auto x = convolve(net, net.input({1, 8, 4, 4}), {16, 8, 1, 1});
  const auto sum = net.add("Add", {x, net.add("Tanh", {convolve(net, x, {16, 16, 3, 3})})});
  const auto both = net.add("Concat", {x, sum}, {{"axis", std::int64_t{1}}});
  const auto large =
      net.add("Resize", {both, "", net.constant(cnn::Tensor::floats({4}, {1, 1, 2, 2}))});
  const auto score = net.add("Sigmoid", {convolve(net, large, {1, 32, 1, 1})});
  net.output(net.add("Add", {score, net.constant(cnn::Tensor::floats({}, {1000}))}));
  const cnn::Graph graph = graph_of(net);
  const auto inputs = net.inputs();
  EXPECT_LT(relative_error(run_with(*engine_, graph, inputs).at(0),
                           cnn::run_reference(graph, inputs)->at(0)),
            1e-5)
      << "fp16 has steps of 0.5 at 1000";
  EXPECT_THAT(steps_, ElementsAre("copy", "to fp16", "xnnpack fp16", "xnnpack fp16", "resize",
                                  "xnnpack fp16", "arithmetic"));
}

TEST_F(Fp16, SwishIsAccurateForEveryValue) {
  std::vector<float> values;
  for (int i = 0; i < 30 * 1024 - 1; ++i) {  // the normal values below 65504
    const float x = std::ldexp(static_cast<float>(1024 + i % 1024), i / 1024 - 24);
    values.insert(values.end(), {x, -x});
  }
  Net net(1);
  const cnn::Shape shape{1, 1, 2, std::ssize(values) / 2};
  const auto one = net.constant(cnn::Tensor::floats({1, 1, 1, 1}, {1}));
  const auto x = net.add("Conv", {net.input(shape), one});
  net.output(net.add("Conv", {net.add("Mul", {x, net.add("Sigmoid", {x})}), one}));
  const auto actual = run_with(*engine_, graph_of(net), {cnn::Tensor::floats(shape, values)});
  for (std::size_t i = 0; i < values.size(); ++i) {
    const double expected = values[i] / (1 + std::exp(-double{values[i]}));
    ASSERT_NEAR(actual.at(0).f32()[i], expected, 0.0005 + 0.003 * std::abs(expected)) << values[i];
  }
}

TEST_F(Fp16, AnOverflowFailsTheRunEvenBeforeASigmoid) {
  Net net(1);
  const auto weights = net.constant(cnn::Tensor::floats({8, 8, 1, 1}, std::vector<float>(64, 100)));
  const cnn::Shape shape{1, 8, 40, 40};
  net.output(net.add("Sigmoid",
                     {net.add("Conv", {net.add("Conv", {net.input(shape), weights}), weights})}));
  const auto executable = make_onednn_engine(2, Kernels::xnnpack)->compile(graph_of(net));
  const auto run = [&](float value) {
    return (*executable)->run({cnn::Tensor::floats(shape, std::vector<float>(12'800, value))});
  };
  const auto failed = run(1);
  ASSERT_FALSE(failed.ok());
  EXPECT_THAT(failed.error().message, HasSubstr("use --precision fp32"));
  EXPECT_TRUE(run(0.001F).ok());
}

TEST_F(Fp16, AValueTooLargeToConvertFailsTheRunEvenIfAReluFollows) {
  for (const std::int64_t channels : {3, 8}) {  // With three, the first layer computes in fp32.
    Net net(1);
    const auto filled = [&](const cnn::Shape& shape, float value) {
      const auto count = static_cast<std::size_t>(cnn::element_count(shape));
      return cnn::Tensor::floats(shape, std::vector<float>(count, value));
    };
    const auto conv = [&](const std::string& x, const cnn::Shape& shape, float weight) {
      return net.add("Conv", {x, net.constant(filled(shape, weight))});
    };
    const cnn::Shape shape{1, channels, 40, 40};
    const auto first = conv(net.input(shape), {16, channels, 3, 3}, 1);
    net.output(conv(net.add("Relu", {conv(first, {8, 16, 1, 1}, -0.001F)}), {8, 8, 1, 1}, 1));
    const auto executable = make_onednn_engine(2, Kernels::xnnpack)->compile(graph_of(net));
    EXPECT_FALSE((*executable)->run({filled(shape, 1e5F)}).ok()) << channels;
    EXPECT_TRUE((*executable)->run({filled(shape, 1)}).ok()) << channels;
  }
}

TEST_F(Fp16, PackedAndStreamedWeightsGiveTheSameBits) {
  Net net(2);
  net.output(convolve(net, convolve(net, net.input({1, 96, 5, 5}), {96, 96, 3, 3}), {8, 96, 3, 3}));
  const cnn::Graph graph = graph_of(net);
  const auto inputs = net.inputs();
  const TemporaryFolder folder;
  const Packing packing{folder.path() / "packed", digest_of("key"), {}};
  ASSERT_TRUE(engine_->compile(graph, packing).ok());
  const auto file =
      std::make_shared<PackedFile>(PackedFile::open(packing.file, packing.key).value());
  const auto executable = engine_->compile(graph, {{}, {}, file});
  (*executable)->keep_weights(0);
  EXPECT_TRUE(same_bits((*executable)->run(inputs).value(), run_with(*engine_, graph, inputs)));
}

TEST_F(Fp16, OtherEnginesComputeInFp32) {
  Net net = net_of_equal_maps(1);
  const auto other = make_onednn_engine(1, Kernels::onednn);
  EXPECT_FALSE(other->has_fp16());
  expect_like_reference(*other, graph_of(net), net.inputs());
}

}  // namespace
}  // namespace hyps::engine::test
