// Places the replicas of partitions, and tells which of them are reserves (README.md, "Replicas").
#pragma once

#include <set>
#include <span>

#include "common/plan/planning/copies.hpp"

namespace hyps::planning {

// Both functions add to the placement's copies, and list in `unplaced` the partitions that lack a
// replica. A replica stays on its `previous` worker where possible. `held` is what other plans use.

// Adds the regular replicas. A quarantined worker keeps its replica, which does not count.
Placement with_replicas(const partition::Plan& plan, Placement placement,
                        const std::vector<Device>& devices, const WorkersByPartition& previous = {},
                        const std::map<WorkerId, std::int64_t>& held = {});
// Adds the replicas that vote only if the regular ones disagree. Copies serve that purpose too, so
// this comes after with_copies().
Placement with_reserves(const partition::Plan& plan, Placement placement,
                        const std::vector<Device>& devices, const WorkersByPartition& previous = {},
                        const std::map<WorkerId, std::int64_t>& held = {});

// The partitions that the device holds only in reserve, because it has no memory left for them.
// `holders` lists each partition's workers in the order of their placement.
std::set<PartitionName> reserves_on(const Device& device,
                                    std::span<const partition::Partition> partitions,
                                    const WorkersByPartition& holders);
// The same placement, with only the replicas and copies that compute regularly.
Placement without_reserves(const partition::Plan& plan, Placement placement,
                           const std::vector<Device>& devices);

}  // namespace hyps::planning
