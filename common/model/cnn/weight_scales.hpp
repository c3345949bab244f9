// Scales of quantised weights. In a graph such a weight is an ordinary float32 tensor. Its scales
// are a second weight that no node reads, with which onnx::save() recovers the 8-bit values. They
// have the weight's rank, and extent 1 along every axis but the channel axis, if there is one.
#pragma once

#include <string>

#include "common/model/cnn/graph.hpp"

namespace hyps::cnn {

// Names in a file have no control characters, so this cannot collide with one.
inline std::string scales_name(const std::string& weight) { return weight + '\t'; }
inline bool is_scales_name(const std::string& name) { return name.ends_with('\t'); }

// Returns nullptr if the weight is not quantised.
inline const Tensor* find_scales(const Graph& graph, const std::string& weight) {
  const auto found = graph.weights.find(scales_name(weight));
  return found == graph.weights.end() ? nullptr : &found->second;
}

}  // namespace hyps::cnn
