// Stretches: what every run of consecutive layers would need as one V-partition, and which maps
// pass between layers. Numbers for those who choose where to cut.
#pragma once

#include <vector>

#include "common/model/cnn/graph.hpp"
#include "common/plan/partition/layers.hpp"

namespace hyps::partition {

struct Stretch {
  std::int64_t memory_bytes = 0;  // grows with every layer
  std::int64_t taken_bytes = 0;   // maps from before it
};
// [begin][end - begin - 1]: layers [begin, end), as long as they need no more than `most_bytes`.
std::vector<std::vector<Stretch>> stretches_of(const cnn::Graph& graph,
                                               const std::vector<Layer>& layers,
                                               std::int64_t most_bytes);

struct LayerMap {
  static constexpr int kInput = -1;  // of the model
  std::string name;
  std::int64_t bytes = 0;
  int maker = kInput;        // index of a layer
  std::vector<int> readers;  // other layers, in order
};
// Those that another layer than their maker reads.
std::vector<LayerMap> maps_between(const cnn::Graph& graph, const std::vector<Layer>& layers);

// Whether each layer reads an input of the model or makes an output: a device that has it sees
// image or answer.
std::vector<bool> ends_of(const cnn::Graph& graph, const std::vector<Layer>& layers);

}  // namespace hyps::partition
