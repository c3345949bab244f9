// Runs dense convolutions, and matrix products with constant weights, as direct::Convolution.
#pragma once

#include <functional>
#include <vector>

#include "common/model/engine/executor/builder.hpp"
#include "common/model/engine/program.hpp"

namespace hyps::engine {

// Each function returns false, and adds nothing, if the processor or the layer does not suit it.

// `x` and `y` are the layouts to use.
bool emit_direct(Builder& builder, const Group& group, const cnn::ConvKernel& kernel, const Desc& x,
                 const Desc& y);
bool emit_direct(Builder& builder, const Group& group, const cnn::MatMulKernel& kernel,
                 const std::vector<float>& bias);
// A 1x1 convolution without bias. `weights` gives [output][input].
bool add_direct_pointwise(Builder& builder, const Place& x, const Place& y,
                          const std::function<std::vector<float>()>& weights);

}  // namespace hyps::engine
