// Lowers Attention to matrix products and Softmax, which have fast kernels and can be partitioned.
#pragma once

#include "common/model/onnx/graph_builder.hpp"

namespace hyps::onnx {

Result<Names> lower_attention(GraphBuilder& builder, const cnn::Node& node);

}  // namespace hyps::onnx
