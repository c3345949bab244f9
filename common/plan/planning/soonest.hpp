// V-partitions of one image run one after another (private to this folder): who has which, so that
// it is answered soonest.
#pragma once

#include <map>
#include <optional>

#include "common/plan/planning/planning.hpp"

namespace hyps::planning {

// With `fixed` where they are, `held` by others, and nobody taking turns. nullopt: nothing was
// found, or partitions run at the same time. The order of the devices does not matter.
std::optional<Placement> soonest(const partition::Plan& plan, std::vector<Device> devices,
                                 const std::map<PartitionName, WorkerId>& fixed,
                                 const std::map<WorkerId, std::int64_t>& held);

}  // namespace hyps::planning
