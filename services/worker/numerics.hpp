// Says whether a network's outputs can be compared between processors.
#pragma once

#include <string>

#include "common/model/cnn/graph.hpp"

namespace hyps::worker {

// The text for protocol::TaskDone::numerics. `arithmetic` is what --fast has chosen, or is empty.
std::string numerics_of(const cnn::Graph& graph, const std::string& arithmetic);

}  // namespace hyps::worker
