#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "common/base/units.hpp"
#include "common/plan/planning/estimator.hpp"
#include "common/plan/planning/holdings.hpp"
#include "common/plan/planning/hub_cost.hpp"
#include "common/plan/planning/policy.hpp"

namespace hyps::planning {

namespace {

using partition::Partition;

class Replicator {
 public:
  Replicator(const partition::Plan& plan, const std::vector<Device>& devices,
             const Placement& placement, const std::map<WorkerId, std::int64_t>& held)
      : devices_(devices),
        placement_(placement),
        held_(devices, held),
        speeds_(speeds_of(devices)),
        is_stream_(plan.objective == partition::Objective::throughput) {
    for (const Device& device : devices) {
      if (is_beside_hub(device, devices))
        work_[device.id] = hub_cpu_s(plan, /*fused=*/false, device) * speeds_.at(device.id);
    }
    for (const Partition& part : plan.partitions) {
      const auto placed = placement.worker_of.find(part.name);
      if (placed == placement.worker_of.end()) continue;
      held_.add(part, placed->second);
      work_[placed->second] += work_of(part);
    }
  }

  void keep(const Partition& part, const std::vector<WorkerId>& previous) {
    for (const WorkerId& worker : previous) {
      const Device* device = find(worker);
      if (device == nullptr || !may_hold(*device, part) || has(part, worker)) continue;
      const bool wanted = device->quarantined || counting(part) < part.replication.replicas;
      if (wanted) put(part, *device);
    }
  }

  void add_missing(const Partition& part) {
    while (counting(part) < part.replication.replicas) {
      const Device* device = roomiest(part);
      if (device == nullptr) return tell_missing(part);
      put(part, *device);
    }
  }

  [[nodiscard]] Replicas result() && { return std::move(replicas_); }

 private:
  [[nodiscard]] const Device* find(const WorkerId& worker) const {
    const auto at = std::find_if(devices_.begin(), devices_.end(),
                                 [&](const Device& device) { return device.id == worker; });
    return at == devices_.end() ? nullptr : &*at;
  }
  [[nodiscard]] static bool may_hold(const Device& device, const Partition& part) {
    return obstacle_to(part, device) == Obstacle::none;
  }
  [[nodiscard]] bool has(const Partition& part, const WorkerId& worker) const {
    const auto first = placement_.worker_of.find(part.name);
    if (first != placement_.worker_of.end() && first->second == worker) return true;
    const auto others = replicas_.workers_of.find(part.name);
    return others != replicas_.workers_of.end() &&
           std::find(others->second.begin(), others->second.end(), worker) != others->second.end();
  }
  // Copies whose votes count.
  [[nodiscard]] int counting(const Partition& part) const {
    int count = placement_.worker_of.contains(part.name) ? 1 : 0;
    const auto others = replicas_.workers_of.find(part.name);
    if (others == replicas_.workers_of.end()) return count;
    for (const WorkerId& worker : others->second) count += find(worker)->quarantined ? 0 : 1;
    return count;
  }
  // One machine fails, or lies, as a whole.
  [[nodiscard]] bool has_on_machine_of(const Partition& part, const Device& device) const {
    return !device.machine.empty() &&
           std::any_of(devices_.begin(), devices_.end(), [&](const Device& other) {
             return other.machine == device.machine && has(part, other.id);
           });
  }
  // On a machine that has no copy yet, if there is one.
  [[nodiscard]] const Device* roomiest(const Partition& part) const {
    const auto rank = [&](const Device& device) {
      // In a stream, every replica is a stage of the pipeline, so the busiest device is the limit.
      const bool is_stage = is_stream_ && held_.more(part, device.id) <= held_.room(device);
      const double work = work_of(part) + (work_.contains(device.id) ? work_.at(device.id) : 0);
      return std::tuple(!has_on_machine_of(part, device), is_stage,
                        is_stage ? -work / speeds_.at(device.id) : 0, held_.room(device));
    };
    const Device* best = nullptr;
    for (const Device& device : devices_) {
      if (device.quarantined || !may_hold(device, part) || has(part, device.id)) continue;
      if (best == nullptr || rank(device) > rank(*best)) best = &device;
    }
    return best;
  }
  void put(const Partition& part, const Device& device) {
    replicas_.workers_of[part.name].push_back(device.id);
    held_.add(part, device.id);
    work_[device.id] += work_of(part);
  }
  void tell_missing(const Partition& part) {
    replicas_.unplaced.push_back(
        {part.name,
         fmt::format("has {} of {} replicas; another worker of {}{} is missing", counting(part),
                     part.replication.replicas, format_bytes(part.memory_bytes()),
                     part.safe_zone ? " in the safe zone" : "")});
  }

  const std::vector<Device>& devices_;
  const Placement& placement_;
  Holdings held_;
  const std::map<WorkerId, double> speeds_;
  const bool is_stream_;
  std::map<WorkerId, double> work_;
  Replicas replicas_;
};

}  // namespace

Replicas place_replicas(const partition::Plan& plan, const std::vector<Device>& devices,
                        const Placement& placement,
                        const std::map<PartitionName, std::vector<WorkerId>>& previous,
                        const std::map<WorkerId, std::int64_t>& held) {
  Replicator replicator(plan, devices, placement, held);
  for (const Partition& part : plan.partitions) {
    const auto before = previous.find(part.name);
    const bool replicated = part.replication.replicas > 1;
    if (replicated && before != previous.end()) replicator.keep(part, before->second);
  }
  std::multimap<double, const Partition*> heaviest_first;
  const bool is_stream = plan.objective == partition::Objective::throughput;
  for (const Partition& part : plan.partitions) {
    if (part.replication.replicas > 1)
      heaviest_first.emplace(is_stream ? -work_of(part) : 0, &part);
  }
  for (const auto& [rank, part] : heaviest_first) replicator.add_missing(*part);
  return std::move(replicator).result();
}

}  // namespace hyps::planning
