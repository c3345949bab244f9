// Operators whose weights slide over a map: Conv and ConvTranspose.
#pragma once

#include <vector>

#include "common/model/cnn/ops/support/window.hpp"

namespace hyps::cnn::ops {

// outputs: the axis of the weights that counts output channels, or those of a group. Along channels
// an H-partition may start, unless there are groups.
Operator convolution(Operator op, int outputs);

std::int64_t groups_of(const NodeContext& context);
// The weights' spatial extents.
Shape kernel_of(const NodeContext& context);

// Input and weights are maps of one rank.
Status check_maps(const NodeContext& context);
// The attribute kernel_shape and the bias agree with the weights.
Status check_weights(const NodeContext& context, std::int64_t channels);

// Multiplications by all weights of an output channel, at so many places. The bias is not counted,
// as in the figures usually given for networks.
std::int64_t convolution_flops(const NodeContext& context, std::int64_t places);

double bias_of(const NodeContext& context, const Operands& inputs, std::int64_t channel);

}  // namespace hyps::cnn::ops
