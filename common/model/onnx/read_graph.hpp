// GraphProto to Graph: weights, inputs, nodes and outputs, each checked by itself. How they refer
// to one another is topology.hpp's business.
#pragma once

#include <onnx/onnx_pb.h>

#include "common/base/result.hpp"
#include "common/model/cnn/graph.hpp"
#include "common/model/onnx/external_data.hpp"
#include "common/model/onnx/lower.hpp"
#include "common/model/onnx/onnx.hpp"

namespace hyps::onnx {

// Takes the weights out of `proto`. Types and shapes of the outputs are left to infer_shapes.
// `given` as in load().
Result<SourceGraph> read_graph(::onnx::GraphProto& proto, int opset, ExternalFiles& files,
                               const GivenInputs& given);

}  // namespace hyps::onnx
