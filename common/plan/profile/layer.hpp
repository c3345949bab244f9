// What is known of a layer before it runs: the features that its time is predicted from. Pure.
#pragma once

#include <array>
#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/result.hpp"
#include "common/model/cnn/graph.hpp"

namespace hyps::profile {

// Of a layer itself. The order is that of profiles that are kept: append only.
inline constexpr std::array<std::string_view, 14> kLayerFeatures{
    "operations", "map_bytes", "weight_bytes", "inputs", "outputs", "pixels_in",  "pixels_out",
    "kernel",     "stride",    "padding",      "groups", "bias",    "activation", "residual"};
// Of the device while it runs: those of Load.
inline constexpr std::array<std::string_view, 4> kLoadFeatures{"left", "system", "free_bytes",
                                                               "used_bytes"};

// Nodes that the engine computes in one go.
struct Layer {
  std::string kind;                // what is fitted by itself: "convolution 3x3", "pooling", …
  std::vector<std::size_t> nodes;  // of the graph; the first is the one that the kind is of
  std::array<double, kLayerFeatures.size()> features{};
};

// In the order of computing. Views of maps, which cost nothing, are none. REQUIRES: infer_shapes
// succeeded.
Result<std::vector<Layer>> layers_of(const cnn::Graph& graph);

// What else a device does while it computes.
struct Load {
  double left = 100;      // per cent of the processors, that others leave
  double system = 0;      // per cent of them, spent in the kernel
  double free_bytes = 0;  // memory
  double used_bytes = 0;
};

inline constexpr std::size_t kFeatures = kLayerFeatures.size() + kLoadFeatures.size();
using Features = std::array<double, kFeatures>;  // those of the layer, then those of the load
Features features_of(const Layer& layer, const Load& load);

}  // namespace hyps::profile
