// Probes: small random networks, whose layers are measured as they run in real ones: on maps that
// the layer before has just written, in its layout, with what the engine computes along.
#pragma once

#include <cstdint>

#include "common/base/result.hpp"
#include "common/model/cnn/graph.hpp"

namespace hyps::profile {

// The same graph for the same number on every machine. All kinds of layers come up in any hundred
// numbers that follow each other. Weights and maps take 200 MB at most, and mostly a tenth of that.
Result<cnn::Graph> make_probe(std::uint64_t number);

}  // namespace hyps::profile
