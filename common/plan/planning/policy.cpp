#include "common/plan/planning/policy.hpp"

#include <algorithm>

#include "common/cluster/protocol/refs.hpp"
#include "common/plan/partition/regions.hpp"
#include "common/plan/partition/shortcuts.hpp"
#include "common/plan/planning/copies.hpp"
#include "common/plan/planning/replicas.hpp"

namespace hyps::planning {

namespace {

using partition::Kind;
using partition::Objective;
using Admission = Policy::Admission;
using Shape = Policy::Shape;

// A nested cluster cannot decode within a network, which is also why it has no regions. A fused
// task needs nothing beyond its stages.
bool needs_regions(const partition::Partition& part) {
  const bool decodes = part.kind == Kind::vertical && partition::reads_picture(part);
  return !protocol::is_fused(part.name) && (decodes || partition::uses_regions(part));
}

Admission admission_of(const partition::Plan& plan, Shape shape) {
  // DeepThings' baselines have no queue of tiles, so they take one image after another.
  const auto is_fixed_tile = [](const partition::Partition& part) {
    return part.kind == Kind::tile && !part.worker.empty();
  };
  if (std::ranges::any_of(plan.partitions, is_fixed_tile)) return Admission::one_job;
  if (shape == Shape::regions) return Admission::regions;
  return plan.objective == Objective::throughput ? Admission::credits : Admission::configured;
}

}  // namespace

std::vector<Device> Policy::restrict(std::vector<Device> devices) const {
  for (Device& device : devices)
    device.safe_zone = device.safe_zone && (device.runs_regions || !needs_regions);
  return devices;
}

Policy policy_for(const partition::Plan& plan, const Deployment& deployment) {
  Policy policy;
  if (partition::is_fusable(plan)) policy.shape = Shape::uncut;
  if (partition::has_regions(plan)) policy.shape = Shape::regions;
  policy.network_decodes = partition::network_decodes(plan);
  policy.steps = partition::step_replication(plan);
  policy.needs_regions = std::ranges::any_of(plan.partitions, needs_regions);

  policy.is_for_stream = plan.objective == Objective::throughput;
  // An uncut network has the same plan for every objective, and no cuts that copies could upset.
  const bool wants_copies = policy.shape == Shape::uncut
                                ? policy.is_for_stream || deployment.serves_stream
                                : policy.is_for_stream && !deployment.has_manual_cuts;
  policy.has_copies = wants_copies && !deployment.has_constraints;

  const bool is_for_single_images = plan.objective == Objective::latency;
  policy.admission = admission_of(plan, policy.shape);
  policy.is_pipeline = policy.is_for_stream && policy.shape == Shape::split;
  policy.overlaps_frames = policy.is_for_stream || policy.shape != Shape::split;
  policy.scales_out = policy.is_for_stream || is_for_single_images;
  policy.follows_sources = is_for_single_images;
  policy.times_steps = is_for_single_images && policy.shape != Shape::regions;
  policy.keeps_image = policy.shape == Shape::regions;
  return policy;
}

// A network that decodes would hide whether a difference is due to the decoder or to the layers.
bool may_network_decode(const std::vector<Device>& devices, const Deployment& deployment) {
  return !deployment.compares_decoders && std::ranges::all_of(devices, [](const Device& device) {
    return !device.safe_zone || device.runs_regions;
  });
}

Obstacle obstacle_to(const partition::Partition& part, const Device& device) {
  if (part.safe_zone && !device.safe_zone) return Obstacle::zone;
  if (!device.runs_regions && needs_regions(part)) return Obstacle::nested;
  return part.memory_bytes() > device.memory_bytes ? Obstacle::memory : Obstacle::none;
}

bool is_allowed(const partition::Partition& part, const Device& device) {
  const Obstacle obstacle = obstacle_to(part, device);
  return !device.quarantined && (obstacle == Obstacle::none || obstacle == Obstacle::memory);
}

Placement place_alone(const partition::Plan& plan, const std::vector<Device>& devices,
                      const Deployment& deployment) {
  Placement placement = with_replicas(plan, place(plan, devices, {}, {}), devices);
  if (policy_for(plan, deployment).has_copies)
    placement = with_copies(plan, std::move(placement), devices);
  return with_reserves(plan, std::move(placement), devices);
}

}  // namespace hyps::planning
