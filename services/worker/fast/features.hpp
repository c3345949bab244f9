// Measures how far another arithmetic moves a network's features.
#pragma once

#include "common/model/cnn/graph.hpp"

namespace hyps::worker {

// fp16 is refused if it moves the features by more than this.
inline constexpr double kMaxFp16Error = 0.1;

// The results of the float convolutions that no other follows. Later values cannot be compared: a
// detector may sort its boxes by scores that differ in the last digit.
std::vector<cnn::Value> last_convolutions(const cnn::Graph& graph);

// The part of the network that computes these values.
Result<cnn::Graph> with_outputs(cnn::Graph graph, std::vector<cnn::Value> outputs);

// The largest root-mean-square difference of a tensor, relative to the expected one.
double feature_error(const std::vector<cnn::Tensor>& actual,
                     const std::vector<cnn::Tensor>& expected);

}  // namespace hyps::worker
