// Nodes that ONNX Runtime's optimiser made of several, taken apart again.
#pragma once

#include <onnx/onnx_pb.h>

namespace hyps::onnx {

// Replaces each FusedConv, FusedGemm, Gelu, BiasGelu and QuickGelu of the domain com.microsoft by
// ONNX's own operators. What is malformed stays, to be refused like any operator of that domain.
void take_apart(::onnx::GraphProto& graph, int opset);

}  // namespace hyps::onnx
