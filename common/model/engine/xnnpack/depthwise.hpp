// Depthwise convolutions with more than 25 taps, as in ConvNeXt. XNNPACK would compute each channel
// as a convolution of its own, with one lane of a vector.
#pragma once

#include "common/model/engine/xnnpack/kernels.hpp"

namespace hyps::engine {

// Returns false, and adds nothing, for any other convolution.
bool emit_wide_depthwise(Builder& builder, const Group& group, const cnn::ConvKernel& kernel);

}  // namespace hyps::engine
