// Rounds the activations of a quantised model, and gives it integer convolutions, wherever every
// processor then computes the same bits. README.md has the rules.
#pragma once

#include <map>
#include <string>

#include "common/model/cnn/graph.hpp"
#include "common/model/cnn/quantiser.hpp"
#include "common/model/onnx/onnx.hpp"

namespace hyps::onnx {

// By the name of the value.
using QuantisedValues = std::map<std::string, cnn::Quantiser>;

// `clamped` has the outputs of the Clip nodes that stand for the model's quantisations. Nodes that
// become unnecessary are left to cnn::fold_constants().
Result<cnn::Graph> with_integer_arithmetic(const cnn::Graph& graph, const QuantisedValues& clamped,
                                           Rounding rounding);

}  // namespace hyps::onnx
