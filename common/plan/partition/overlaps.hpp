// Reuse-aware scheduling of fused tiles (Zhao et al. 2018; README.md, "Reuse of overlaps").
#pragma once

#include <cstddef>
#include <vector>

#include "common/plan/partition/plan.hpp"

namespace hyps::partition {

// Lets the tiles of the group with these nodes reuse each other's overlaps.
// Errors: invalid, if a tile then exceeds the plan's threshold.
Status add_overlaps(const cnn::Graph& graph, Plan& plan, cnn::Range nodes);

bool has_overlaps(const Plan& plan);

// The indices of the partitions, in the order in which they should start.
std::vector<std::size_t> dispatch_order(const Plan& plan);

// The partition with overlaps as ordinary outputs and, if it `reuses` them, as ordinary inputs.
Partition as_task(Partition part, bool reuses);

// The plan as it runs if all overlaps are available, in dispatch order. It is not a valid plan.
Plan as_tasks(const Plan& plan);

}  // namespace hyps::partition
