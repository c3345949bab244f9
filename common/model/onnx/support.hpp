// Is every node one that hyps runs?
#pragma once

#include <onnx/onnx_pb.h>

#include "common/base/result.hpp"

namespace hyps::onnx {

// unsupported: names every operator that is missing, and lists what is supported.
Status check_operators(const ::onnx::GraphProto& graph, int opset);

}  // namespace hyps::onnx
