// CRNN (Shi et al. 2015) reads a line of text from a 32x128 image. Convolutions turn its columns
// into a sequence for two bidirectional LSTMs. The output scores 37 symbols at each of 31 steps.
#include "common/model/zoo/topologies.hpp"

namespace hyps::zoo {

Map crnn(Builder& net) {
  constexpr std::int64_t kSymbols = 37;
  const auto conv = [&](const std::string& name, const Map& x, std::int64_t channels) {
    return net.relu(name + ".relu",
                    net.conv(name, x, {.channels = channels, .kernel = 3, .pad = 1}));
  };
  const Conv wide{.channels = 512, .kernel = 3, .pad = 1};
  Map x = net.max_pool("pool1", conv("conv1", net.input(), 64), {});
  x = net.max_pool("pool2", conv("conv2", x, 128), {});
  x = net.max_pool_rows("pool3", conv("conv4", conv("conv3", x, 256), 256));
  x = net.conv_norm_relu("conv6", net.conv_norm_relu("conv5", x, wide), wide);
  x = net.max_pool_rows("pool4", x);
  x = net.relu("conv7.relu", net.conv("conv7", x, {.channels = 512, .kernel = 2}));
  x = net.transpose("sequence", net.reshape("columns", x, {x.channels, 1, -1}), {2, 1, 0});
  for (const char* name : {"lstm1", "lstm2"}) {
    x = net.recurrent(name, x, {.units = 256, .bidirectional = true});
  }
  x = net.fully_connected("fc", net.reshape("steps", x, {-1, x.channels}), kSymbols, Gain::linear);
  return net.reshape("symbols", x, {-1, 1, kSymbols});
}

}  // namespace hyps::zoo
