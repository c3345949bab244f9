// A group's 3x3 convolution in Winograd's form.
#pragma once

#include <cstddef>
#include <optional>

#include "common/model/engine/executor/builder.hpp"
#include "common/model/engine/program.hpp"

namespace hyps::engine {

// Whether the group's convolution, from a map that lies as `x` to one as `y`, is faster in that
// form, and as precise. Where only that is missing, the builder's label tells.
bool suits_winograd(Builder& builder, const Group& group, const cnn::ConvKernel& kernel,
                    const Desc& x, const Desc& y);

// REQUIRES: suits_winograd; a residual where group.post begins with adding one. Gives how many of
// group.post are done.
std::size_t add_winograd(Builder& builder, const Group& group, const cnn::ConvKernel& kernel,
                         const Place& x, const std::optional<Place>& residual, const Place& y);

// Both of the above between channels-last maps, with all post-ops. False means that it does not
// suit.
bool emit_winograd_last(Builder& builder, const Group& group, const cnn::ConvKernel& kernel);

}  // namespace hyps::engine
