// What an image costs the hub, through which all data passes (private to this folder).
#pragma once

#include "common/plan/planning/planning.hpp"

namespace hyps::planning {

// Seconds for which one image occupies each resource of the hub.
struct HubCost {
  double link_s = 0;  // The busier direction.
  double cpu_s = 0;
  double checkpoint_bytes = 0;
};

// What one image makes the hub write, and for how long that occupies its disk.
struct DiskCost {
  double bytes = 0;    // If the model is durable.
  double seconds = 0;  // It is zero if the model is not.
};
DiskCost disk_cost_of(const HubCost& hub, const Device& any, double latency_s,
                      double running_jobs = 1);

// REQUIRES: every partition is placed on one of `devices`.
HubCost hub_cost_of(const partition::Plan& plan, const Placement& placement,
                    const std::vector<Device>& devices, const Link& link);

// Returns the seconds for which a byte occupies the hub's link.
double hub_byte_s(const std::vector<Device>& devices, const Link& link);

// Returns the seconds for which the hub and the broker occupy all of their cores for one image.
double hub_cpu_s(const partition::Plan& plan, bool fused, const Device& any);

// Returns whether the device loses that time, and some other device does not.
bool is_beside_hub(const Device& device, const std::vector<Device>& devices);

}  // namespace hyps::planning
