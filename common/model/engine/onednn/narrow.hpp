// Convolutions of few inputs on large maps, by rows.
#pragma once

#include <span>

#include "common/model/engine/executor/pixel_op.hpp"
#include "common/model/engine/program.hpp"

namespace hyps::engine {

// `x` and `y`: how the maps are to lie. False, with nothing added, where oneDNN's form is better.
bool emit_narrow(Builder& builder, const Group& group, const cnn::ConvKernel& kernel, const Desc& x,
                 const Desc& y);

// Whether this kernel is faster than XNNPACK, which needs a channels-last copy of the image.
bool suits_narrow(Builder& builder, const Group& group, const cnn::ConvKernel& kernel);
// Computes in float32, even if y is fp16. Returns the post-ops that remain. REQUIRES: suits_narrow.
std::span<const PostOp> add_narrow(Builder& builder, const Group& group,
                                   const cnn::ConvKernel& kernel, const PixelMap& y);

}  // namespace hyps::engine
