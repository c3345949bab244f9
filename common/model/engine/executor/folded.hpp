// Weights and bias of a convolution, with the normalisation that follows it folded in.
#pragma once

#include <vector>

#include "common/model/cnn/graph.hpp"
#include "common/model/cnn/operator.hpp"
#include "common/model/engine/program.hpp"

namespace hyps::engine {

// Of output channels [begin, end), as they are in the graph.
std::vector<float> folded_weights(const cnn::Graph& graph, const Group& group,
                                  const cnn::Range& outputs);
// Of all output channels, as [output][position in the window][input].
std::vector<float> folded_weights_by_tap(const cnn::Graph& graph, const Group& group);
// Empty if there is none.
std::vector<float> folded_bias(const cnn::Graph& graph, const Group& group,
                               const cnn::Range& outputs);

}  // namespace hyps::engine
