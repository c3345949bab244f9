// ResNet-50: He et al. 2016, with the stride in the 3x3 convolution as torchvision has it.
// SE-ResNet-50 weighs the channels of each block besides: Hu et al. 2018.
#include <array>

#include "common/model/zoo/topologies.hpp"

namespace hyps::zoo {

namespace {

struct ResnetStage {
  std::int64_t width;
  int blocks;
};
constexpr std::array<ResnetStage, 4> resnet50_stages{{{64, 3}, {128, 4}, {256, 6}, {512, 3}}};
constexpr std::int64_t expansion = 4;
constexpr std::int64_t reduction = 16;

// Each channel by a factor that follows from the means of all.
Map squeeze_and_excite(Builder& net, const std::string& name, const Map& x) {
  Map y = net.global_average_pool(name + ".squeeze", x);
  y = net.relu(name + ".relu",
               net.conv(name + ".fc1", y, Conv{.channels = x.channels / reduction}));
  y = net.conv(name + ".fc2", y, Conv{.channels = x.channels}, Gain::linear);
  return net.multiply(name, x, net.sigmoid(name + ".excite", y));
}

// Narrow, filter, widen; a shortcut joins the ends.
Map bottleneck(Builder& net, const std::string& name, const Map& x, std::int64_t width,
               std::int64_t stride, bool weighs_channels) {
  const std::int64_t channels = width * expansion;
  Map y = net.conv_norm_relu(name + ".conv1", x, {.channels = width});
  y = net.conv_norm_relu(name + ".conv2", y,
                         {.channels = width, .kernel = 3, .stride = stride, .pad = 1});
  y = net.conv(name + ".conv3", y, {.channels = channels, .bias = false}, Gain::linear);
  y = net.batch_norm(name + ".conv3.bn", y);
  if (weighs_channels) y = squeeze_and_excite(net, name + ".se", y);
  Map shortcut = x;
  if (stride != 1 || x.channels != channels) {
    const Conv project{.channels = channels, .stride = stride, .bias = false};
    shortcut = net.conv(name + ".downsample", x, project, Gain::linear);
    shortcut = net.batch_norm(name + ".downsample.bn", shortcut);
  }
  return net.relu(name + ".relu", net.add(name + ".add", y, shortcut));
}

Map resnet50_with(Builder& net, bool weighs_channels) {
  Map x = net.conv_norm_relu("conv1", net.input(),
                             {.channels = 64, .kernel = 7, .stride = 2, .pad = 3});
  x = net.max_pool("pool1", x, {.kernel = 3, .stride = 2, .pad = 1});
  int number = 0;
  for (const ResnetStage& stage : resnet50_stages) {
    ++number;
    for (int i = 0; i < stage.blocks; ++i) {
      const std::string name = "layer" + std::to_string(number) + "." + std::to_string(i);
      x = bottleneck(net, name, x, stage.width, number > 1 && i == 0 ? 2 : 1, weighs_channels);
    }
  }
  x = net.flatten("flatten", net.global_average_pool("pool5", x), 1);
  return net.fully_connected("fc", x, 1000, Gain::linear);
}

}  // namespace

Map resnet50(Builder& net) { return resnet50_with(net, false); }
Map se_resnet50(Builder& net) { return resnet50_with(net, true); }

}  // namespace hyps::zoo
