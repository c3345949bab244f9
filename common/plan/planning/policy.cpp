#include "common/plan/planning/policy.hpp"

#include <algorithm>

#include "common/plan/partition/regions.hpp"
#include "common/plan/partition/shortcuts.hpp"
#include "common/plan/planning/copies.hpp"

namespace hyps::planning {

bool Needs::are_met_by(const Device& device) const {
  return (!picture || device.features.picture) && (!regions || device.features.regions);
}

std::vector<Device> Needs::restrict(std::vector<Device> devices) const {
  for (Device& device : devices) device.safe_zone = device.safe_zone && are_met_by(device);
  return devices;
}

Policy policy_for(const partition::Plan& plan, const Deployment& deployment) {
  Policy policy;
  if (partition::is_fusable(plan)) policy.shape = Policy::Shape::uncut;
  if (partition::has_regions(plan)) policy.shape = Policy::Shape::regions;

  // An uncut network has the same plan for every objective, and no cuts that copies could upset.
  const bool is_for_throughput = plan.objective == partition::Objective::throughput;
  const bool wants_copies = policy.shape == Policy::Shape::uncut
                                ? is_for_throughput || deployment.serves_stream
                                : is_for_throughput && !deployment.has_manual_cuts;
  policy.has_copies = wants_copies && !deployment.has_constraints &&
                      (deployment.may_copy_votes || partition::first_voted(plan) == nullptr);

  policy.needs.picture = partition::has_picture(plan.partitions.front());
  policy.needs.regions = policy.shape == Policy::Shape::regions || partition::network_decodes(plan);
  return policy;
}

// A nested cluster cannot decode within a network, which is also why it has no regions.
bool can_all_decode(const std::vector<Device>& devices) {
  return std::ranges::all_of(devices, [](const Device& device) {
    return !device.safe_zone || Needs{.regions = true}.are_met_by(device);
  });
}

Placement place_alone(const partition::Plan& plan, const std::vector<Device>& devices,
                      const Deployment& deployment) {
  Placement placement = place(plan, devices, {}, {});
  placement.copies = place_replicas(plan, devices, placement, {}, {}).workers_of;
  if (!policy_for(plan, deployment).has_copies) return placement;
  return with_copies(plan, std::move(placement), devices);
}

}  // namespace hyps::planning
