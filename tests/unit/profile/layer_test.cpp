// What a layer is, and what is known of it.
#include "common/plan/profile/layer.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "common/model/zoo/builder.hpp"
#include "common/model/zoo/zoo.hpp"
#include "common/plan/profile/measuring/probe.hpp"

namespace hyps::profile {
namespace {

double feature(const Layer& layer, std::string_view name) {
  const auto* const found = std::find(kLayerFeatures.begin(), kLayerFeatures.end(), name);
  return layer.features.at(static_cast<std::size_t>(found - kLayerFeatures.begin()));
}

TEST(Layers, AreWhatIsComputedInOneGo) {
  zoo::Builder net("net", 1, 32);
  zoo::Map x = net.conv("conv", net.input(), {.channels = 16, .kernel = 3, .pad = 1});
  x = net.relu("relu", net.batch_norm("norm", x));
  x = net.max_pool("pool", x, {.kernel = 2, .stride = 2});
  x = net.conv("wide", x, {.channels = 32, .kernel = 3, .stride = 2, .pad = 1, .bias = false});
  x = net.fully_connected("fc", net.flatten("flat", x, 64), 10);
  const auto graph = net.finish(net.softmax("softmax", x));
  ASSERT_TRUE(graph.ok()) << graph.error().message;
  const auto layers = layers_of(*graph);
  ASSERT_TRUE(layers.ok());
  std::vector<std::string> kinds;
  for (const Layer& layer : *layers) kinds.push_back(layer.kind);
  EXPECT_THAT(kinds, testing::ElementsAre("convolution of a picture", "pooling", "convolution",
                                          "fully connected", "softmax"));
  const Layer& first = layers->front();
  EXPECT_THAT(first.nodes, testing::ElementsAre(0, 1, 2)) << "with its norm and relu";
  EXPECT_EQ(feature(first, "operations"), 2.0 * 32 * 32 * 16 * 27);
  EXPECT_EQ(feature(first, "map_bytes"), 4.0 * 32 * 32 * (3 + 16));
  EXPECT_EQ(feature(first, "outputs"), 16);
  EXPECT_EQ(feature(first, "kernel"), 9);
  EXPECT_EQ(feature(first, "padding"), 4);
  EXPECT_EQ(feature(first, "activation"), 1);
  EXPECT_EQ(feature(first, "bias"), 1);
  EXPECT_EQ(feature((*layers)[2], "stride"), 4);
  EXPECT_EQ(feature((*layers)[2], "bias"), 0);
}

std::vector<Layer> layers_of_kind(const std::string& network, const std::string& kind) {
  std::vector<Layer> layers = layers_of(zoo::make(network, 1).value()).value();
  std::erase_if(layers, [&](const Layer& layer) { return layer.kind != kind; });
  return layers;
}

TEST(Layers, OfADecoderHaveTheirWindows) {
  const auto layers = layers_of_kind("unet", "convolution transposed");
  ASSERT_EQ(layers.size(), 4U);
  EXPECT_EQ(feature(layers[0], "inputs"), 512);
  EXPECT_EQ(feature(layers[0], "outputs"), 256);
  EXPECT_EQ(feature(layers[0], "pixels_out"), 32 * 32);
  EXPECT_EQ(feature(layers[0], "kernel"), 4);
  EXPECT_EQ(feature(layers[0], "stride"), 4);
}

TEST(Layers, ThatAreRecurrentHaveNeuronsAndSteps) {
  const auto layers = layers_of_kind("crnn", "recurrent");
  ASSERT_EQ(layers.size(), 2U);
  EXPECT_EQ(feature(layers[0], "inputs"), 512);
  EXPECT_EQ(feature(layers[0], "outputs"), 256);
  EXPECT_EQ(feature(layers[0], "pixels_in"), 31);
  EXPECT_EQ(feature(layers[0], "pixels_out"), 2 * 31) << "both directions";
  EXPECT_EQ(feature(layers[0], "operations"), 2.0 * 4 * 2 * 31 * 256 * (512 + 256));
}

TEST(Layers, OfEveryNetworkAreKnown) {
  for (const std::string& name : zoo::names()) {
    const auto graph = zoo::make(name, 1);
    const auto layers = layers_of(*graph);
    ASSERT_TRUE(layers.ok()) << name;
    double flops = 0;
    for (const Layer& layer : *layers) flops += feature(layer, "operations");
    const auto all = static_cast<double>(cnn::cost_of(*graph).flops);
    EXPECT_GT(flops, all * 0.95) << name;
    EXPECT_LE(flops, all * 1.0001) << name;
  }
}

TEST(Probes, HaveEveryKindOfLayer) {
  std::map<std::string, int> kinds;
  for (std::uint64_t number = 0; number < 100; ++number) {
    const auto graph = make_probe(number);
    ASSERT_TRUE(graph.ok()) << number << ": " << graph.error().message;
    const auto layers = layers_of(*graph);
    ASSERT_TRUE(layers.ok()) << number;
    for (const Layer& layer : *layers) ++kinds[layer.kind];
  }
  for (const char* kind :
       {"convolution", "convolution 1x1", "convolution 3x3", "convolution depthwise",
        "convolution of a picture", "pooling", "fully connected", "batch norm", "activation",
        "softmax", "argmax", "sum", "copy", "convolution transposed", "recurrent"}) {
    EXPECT_GE(kinds[kind], 5) << kind;
  }
}

}  // namespace
}  // namespace hyps::profile
