// Decides which weights keep the narrow type that they have in the file.
#pragma once

#include "common/model/onnx/lower.hpp"

namespace hyps::onnx {

// An fp16 weight stays fp16 if convolutions and matrix products only multiply by it, and otherwise
// becomes float32. The int8 weights of IntegerConv nodes get the type i8.
void settle_weight_types(SourceGraph& source);

}  // namespace hyps::onnx
