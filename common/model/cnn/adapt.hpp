// Rewrites a graph that adapts, or a partition of it, for one image (README.md, "Canvases").
#pragma once

#include <vector>

#include "common/model/cnn/canvas.hpp"
#include "common/model/cnn/graph.hpp"

namespace hyps::cnn {

// The result computes only the `used` part of each input. It has the same inputs and outputs, but
// lacks the outputs that stay empty. Errors: invalid, if the parts do not fit together.
// REQUIRES: infer_shapes succeeded, and the opset is at least 13.
Result<Graph> adapted(const Graph& graph, const std::vector<UsedPart>& used);

}  // namespace hyps::cnn
