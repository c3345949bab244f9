// Changes the height and width of a detector that was exported with fixed ones.
#pragma once

#include "common/model/cnn/graph.hpp"

namespace hyps::cnn {

// Rewrites the constants that depend on the size: the targets of Reshape and Resize, and grids of
// anchors and strides. A grid is rewritten only if a linear rule reproduces it exactly at the
// original size. That cannot prove that no other constant depends on the size, so callers must know
// the model's family. The error names the node that prevents the change.
// REQUIRES: infer_shapes succeeded, and the only input has the shape [N,C,H,W].
Result<Graph> with_input_size(const Graph& graph, std::int64_t height, std::int64_t width);

}  // namespace hyps::cnn
