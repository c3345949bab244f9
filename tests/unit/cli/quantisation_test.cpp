#include "services/cli/models/quantisation.hpp"

#include <gmock/gmock.h>

#include "common/model/zoo/builder.hpp"
#include "services/cli/models/comparison.hpp"

namespace hyps::cli {
namespace {

using ::testing::HasSubstr;

Model model_of_three_layers() {
  zoo::Builder net("net", 1, 32);
  zoo::Map x = net.relu("stem_relu", net.conv("stem", net.input(), {64, 3, 2, 1}));
  for (const std::string name : {"first", "second"})
    x = net.relu(name + "_relu", net.conv(name, x, zoo::Conv{64}));
  Model model;
  model.graph = net.finish(net.conv("third", x, zoo::Conv{64})).value();
  return model;
}

std::string operator_of(const cnn::Graph& graph, const std::string& name) {
  return std::ranges::find(graph.nodes, name, &cnn::Node::name)->op;
}

TEST(Quantisation, LargeLayersNeedNoImages) {
  const Quantised result =
      quantise(model_of_three_layers(), {}, *engine::make_onednn_engine(1)).value();
  EXPECT_THAT(result.report,
              HasSubstr("with 3 of 4 layers in int8, the last layers agree with fp32 by 9"));
  EXPECT_EQ(operator_of(result.graph, "stem"), "Conv");
}

// One channel is a thousand times as large as the others, and the next layer ignores it.
TEST(Quantisation, ALayerThatHarmsTheResultsStaysInFloat) {
  Model model = model_of_three_layers();
  const auto change = [&](const std::string& layer, const auto& factor) {
    const std::string& name =
        std::ranges::find(model.graph.nodes, layer, &cnn::Node::name)->inputs[1];
    cnn::Tensor& tensor = model.graph.weights.at(name);
    std::vector<float> weights(tensor.f32().begin(), tensor.f32().end());
    for (std::size_t i = 0; i < weights.size(); ++i)
      weights[i] = factor(i / 64, i % 64, weights[i]);
    tensor = cnn::Tensor::floats(tensor.shape, std::move(weights));
  };
  change("first", [](std::size_t output, std::size_t, float w) {
    return output == 0 ? 1000 * std::abs(w) : w;
  });
  change("second", [](std::size_t, std::size_t input, float w) { return input == 0 ? 0 : w; });
  const cnn::Graph graph = quantise(model, {}, *engine::make_onednn_engine(1)).value().graph;
  EXPECT_EQ(operator_of(graph, "first"), "DynamicConv");
  EXPECT_EQ(operator_of(graph, "second"), "Conv");
  EXPECT_EQ(operator_of(graph, "third"), "DynamicConv");
}

TEST(Quantisation, TooFewImagesAreNotUsedForRanges) {
  const Quantised result =
      quantise(model_of_three_layers(), generated_scenes(2), *engine::make_onednn_engine(1))
          .value();
  EXPECT_THAT(result.report, HasSubstr("calibration needs 30 in each\nwith 3 of 4 layers"));
}

TEST(Quantisation, OnlyLayersBeforeASortingAreCompared) {
  cnn::Graph graph = model_of_three_layers().graph;
  const std::string scores = graph.outputs[0].name;
  graph.weights["k"] = cnn::Tensor::integers({1}, {2});
  graph.weights["w"] = cnn::Tensor::floats({2, 1}, {1, 2});
  graph.nodes.push_back({"TopK", "best", {scores, "k"}, {"values", "indices"}, {}});
  graph.nodes.push_back({"MatMul", "after", {"values", "w"}, {"y"}, {}});
  graph.outputs = {{"y", cnn::DType::f32, {}}};
  ASSERT_TRUE(cnn::infer_shapes(graph).ok());
  const auto outputs = up_to_last_layers(graph).value().outputs;
  ASSERT_EQ(outputs.size(), 1U);
  EXPECT_EQ(outputs[0].name, scores);
}

}  // namespace
}  // namespace hyps::cli
