// Turns chosen convolutions of a float model into integer ones (README.md, "Quantising").
#pragma once

#include <map>
#include <set>
#include <string>

#include "common/model/cnn/graph.hpp"

namespace hyps::onnx {

struct ValueRange {
  float low = 0;
  float high = 0;
};
using ValueRanges = std::map<std::string, ValueRange>;  // By the name of the value.

// The names of the convolutions that quantise() accepts.
std::set<std::string> quantisable_layers(const cnn::Graph& graph);

// The values whose ranges quantise() may need, in the order in which they are computed.
std::vector<cnn::Value> values_to_calibrate(const cnn::Graph& graph);

// The result has the same inputs and outputs. REQUIRES: `ranges` has all of those values.
Result<cnn::Graph> quantise(const cnn::Graph& graph, const ValueRanges& ranges,
                            const std::set<std::string>& layers);

}  // namespace hyps::onnx
