// Plans that take little of the devices (private to this folder): memory of each, or few of them.
#pragma once

#include <functional>
#include <vector>

#include "common/plan/planning/planning.hpp"

namespace hyps::planning {

// The plan for one image on these devices.
using PlanFor = std::function<Result<partition::Plan>(const std::vector<Device>& devices)>;

// The device that holds most holds as little as bisection finds, within 2 %. Each partition names
// its worker; so do those of the next one.
Result<partition::Plan> with_least_memory(const std::vector<Device>& devices,
                                          const PlanFor& plan_for_devices);

// As few devices as can hold it without taking turns: those with most memory.
Result<partition::Plan> on_fewest_devices(const std::vector<Device>& devices,
                                          const PlanFor& plan_for_devices);

}  // namespace hyps::planning
