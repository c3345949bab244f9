// Normalisations as part of the convolutions before them.
#pragma once

#include "common/model/cnn/graph.hpp"

namespace hyps::cnn {

// Where nothing else reads what a convolution gives, or its weights, these and its bias take in the
// normalisation that follows, whose result it gives then. The normalisation's constants stay until
// fold_constants. REQUIRES: infer_shapes succeeded.
void absorb_norms(Graph& graph);
// The same, and also for arithmetic with a constant for each channel.
void absorb_constants(Graph& graph);

}  // namespace hyps::cnn
