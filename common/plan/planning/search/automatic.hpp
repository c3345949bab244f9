// The product's planner: the best way to cut a network for an objective.
#pragma once

#include "common/plan/planning/search/order.hpp"

namespace hyps::planning {

Result<partition::Plan> plan_automatic(const Order& order);
// As few V-partitions as memory allows, or one for each device.
Result<partition::Plan> plan_whole(const Order& order);
Result<partition::Plan> plan_stages(const Order& order);

}  // namespace hyps::planning
