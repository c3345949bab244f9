// The times of layers and devices by which a stream's pipeline is cut.
#pragma once

#include <vector>

#include "common/plan/planning/planning.hpp"

namespace hyps::planning {

// Entry i is the work of the first i nodes, in operations. It differs from their counted operations
// where the engine uses Winograd. The total is the counted one, because speeds refer to that.
std::vector<double> work_before_nodes(const cnn::Graph& graph);

// Gives similar devices the same speed, and those without a profile the times of that work.
void model_for_stream(const cnn::Graph& graph, std::vector<Device>& devices);

}  // namespace hyps::planning
