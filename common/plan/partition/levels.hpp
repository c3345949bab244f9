// Sends quantised feature maps between partitions as uint8 levels (README.md, "8-bit feature
// maps").
#pragma once

#include <map>
#include <string>
#include <vector>

#include "common/model/cnn/quantiser.hpp"
#include "common/plan/partition/plan.hpp"

namespace hyps::partition {

// A lossless code for a feature map: values[level - kLowest] is the float that has this level.
struct LevelCode {
  cnn::Quantiser quantiser;
  std::vector<float> values;
};
// The codes of all feature maps of the graph that can hold at most 256 evenly spaced values.
std::map<std::string, LevelCode> level_codes(const cnn::Graph& graph);

// Changes the type of such feature maps to uint8 where they pass between layers. Replicated plans
// keep fp32, which the voter compares. This is the last change of a plan.
void send_levels(const cnn::Graph& graph, Plan& plan);

// For extraction: the partition with the types of the graph, and the conversions to its own types.
Partition with_float_maps(const cnn::Graph& graph, Partition partition);
Status convert_levels(const cnn::Graph& graph, const Partition& partition, cnn::Graph& part);

// The name under which a reference for spot checks holds a feature map's levels.
inline std::string levels_name(const std::string& map) { return map + "@levels"; }

}  // namespace hyps::partition
