// Pipelines in which several devices share a stage, as copies or as replicas.
#pragma once

#include <set>

#include "common/plan/planning/search/order.hpp"

namespace hyps::planning {

// For each interval that average devices can reach, the cuts with the smallest checkpoints. A cut
// is the name of the layer before it. There are none if a layer must be sliced.
std::set<std::vector<std::string>> shared_stage_cuts(const Order& order);

}  // namespace hyps::planning
