// Weights in half precision (common/base/half.hpp).
#pragma once

#include <set>
#include <string>

#include "common/model/cnn/graph.hpp"

namespace hyps::cnn {

// Below this nothing is gained by a tensor of halves.
inline constexpr std::size_t kMinHalvesBytes = 4096;  // as floats

// Names of the weights that convolutions and products multiply with, and nothing else reads.
// REQUIRES: infer_shapes succeeded.
std::set<std::string> names_of_factors(const Graph& graph);

// Rounds these factors to the nearest halves. Normalisations go into the convolutions before them
// first, as engines have it, so that what these multiply with in the end are halves. Tensors stay
// as they are where one number is beyond the largest half, or so many are smaller than what halves
// tell apart that more is lost than elsewhere; so do biases and all else. REQUIRES: infer_shapes
// succeeded, which stays true.
Status round_weights(Graph& graph);

// The first step of round_weights(): folds normalisations and returns the weights to round.
Result<std::set<std::string>> prepare_rounding(Graph& graph);

}  // namespace hyps::cnn
