// What DynamicConv and DynamicMatMul share: the operands and the arithmetic of DynamicKernel.
#pragma once

#include <span>
#include <vector>

#include "common/model/cnn/operator.hpp"

namespace hyps::cnn::ops {

// REQUIRES: the weights have at least two axes.
Status check_dynamic_operands(const NodeContext& context);

// One result for each output channel. `row` is in the order of a channel's weights.
std::vector<float> multiply_rounded(std::span<const float> row, const Operands& inputs);

// The node for a range of its output channels, which lie along the output's axis `channels`.
std::optional<NodeSlice> slice_dynamic(const NodeContext& context, int axis, Range range,
                                       int channels);

}  // namespace hyps::cnn::ops
