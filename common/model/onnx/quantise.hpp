// Turns chosen convolutions of a float model into integer ones (README.md, "Quantising").
#pragma once

#include <map>
#include <set>
#include <string>

#include "common/model/cnn/graph.hpp"
#include "common/model/cnn/histogram.hpp"
#include "common/model/cnn/int8_weights.hpp"

namespace hyps::onnx {

using ValueRanges = std::map<std::string, cnn::ValueRange>;  // By the name of the value.

// The names of the convolutions that quantise() accepts.
std::set<std::string> quantisable_layers(const cnn::Graph& graph);

// The values whose ranges quantise() may need, in the order in which they are computed.
std::vector<cnn::Value> values_to_calibrate(const cnn::Graph& graph);

// Outside this range, the activation that reads `value` is practically constant.
cnn::ValueRange useful_range(const cnn::Graph& graph, const std::string& value);

// The result has the same inputs and outputs. REQUIRES: `ranges` has all of those values.
Result<cnn::Graph> quantise(const cnn::Graph& graph, const ValueRanges& ranges,
                            const std::set<std::string>& layers, const cnn::InputMeans& means = {});

}  // namespace hyps::onnx
