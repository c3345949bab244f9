// Operators on 8-bit activations, built so that their results do not depend on the processor or
// on the order of summation. Each function adds nodes and returns their result, or adds nothing
// and returns nullopt if the node has no such form.
#pragma once

#include <optional>

#include "common/model/cnn/quantiser.hpp"
#include "common/model/onnx/graph_builder.hpp"

namespace hyps::onnx {

// Rounds x to its levels. `values`, if given, replaces the value of each level.
std::string add_quantise(GraphBuilder& builder, const std::string& x,
                         const cnn::Quantiser& quantiser, std::vector<float> values = {});

// A Conv, Gemm or MatMul with quantised weights, as an IntegerConv.
std::optional<std::string> add_integer_layer(GraphBuilder& builder, const cnn::Node& node,
                                             const cnn::Quantiser& input,
                                             const cnn::Quantiser& output);

// These sum whole numbers that stay below 2^24, which float32 does exactly.
std::optional<std::string> add_exact_product(GraphBuilder& builder, const cnn::Node& mat_mul,
                                             const cnn::Quantiser& left,
                                             const cnn::Quantiser& right);
std::optional<std::string> add_exact_mean(GraphBuilder& builder, const cnn::Node& mean,
                                          const cnn::Quantiser& input);
std::optional<std::string> add_exact_softmax(GraphBuilder& builder, const cnn::Node& softmax,
                                             const cnn::Quantiser& input);

}  // namespace hyps::onnx
