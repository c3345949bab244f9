// Steps that copy or fill tensors of any layout.
#pragma once

#include <string>

#include "common/model/engine/executor/loop_nest.hpp"

namespace hyps::engine {

void add_copy(Builder& builder, const cnn::Shape& extents, const Addressing& to,
              const Addressing& from);
// Copies operand 1 to operand 0 in small parts, and runs the unary kernel on each part in place.
// That is faster than the kernel alone if the layouts differ.
LoopKernel after_copy(LoopKernel kernel);
void add_fill(Builder& builder, const cnn::Shape& extents, const Addressing& to, float value);

// Zeroes the last block if the channels do not fill it, because convolutions sum over whole blocks.
// Call it before the step that writes the channels.
void clear_padding(Builder& builder, const Place& place);

// Defines a value of the same rank as `like` in the same kind of layout: blocked, channels-last or
// plain. Its padding is cleared.
Place define_like(Builder& builder, const std::string& value, const Desc& like);
// The same layout for another shape, without gaps.
Desc layout_like(const Desc& like, const cnn::Shape& shape);

}  // namespace hyps::engine
