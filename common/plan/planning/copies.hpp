// Data parallelism: copies of a partition on several devices, each for different images.
#pragma once

#include "common/plan/planning/planning.hpp"

namespace hyps::planning {

using WorkersByPartition = std::map<PartitionName, std::vector<WorkerId>>;

// The partition's worker, followed by its replicas and copies.
std::vector<WorkerId> holders_of(const Placement& placement, const PartitionName& partition);

// Whether one worker holds the whole plan, and so runs each image as one fused task.
bool is_fused(const partition::Plan& plan, const Placement& placement);

// Fills the memory that `placement` and other models (`held`) leave with copies of the partitions
// that limit throughput. Copies stay on their `previous` workers where possible.
Placement with_copies(const partition::Plan& plan, Placement placement,
                      const std::vector<Device>& devices, const WorkersByPartition& previous = {},
                      const std::map<WorkerId, std::int64_t>& held = {});

}  // namespace hyps::planning
