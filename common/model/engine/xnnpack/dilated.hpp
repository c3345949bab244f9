// Convolutions whose dilation is large for the map, as in DeepLab, so that most taps read padding.
#pragma once

#include "common/model/engine/executor/builder.hpp"
#include "common/model/engine/program.hpp"

namespace hyps::engine {

// Adds one 1x1 convolution per tap, over only the pixels at which that tap is inside the map.
// Returns false, with nothing added, if that would save little. REQUIRES: the weights are constant.
bool emit_by_taps(Builder& builder, const Group& group, const cnn::ConvKernel& kernel);

}  // namespace hyps::engine
