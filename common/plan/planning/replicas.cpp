#include "common/plan/planning/replicas.hpp"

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
using partition::Replication;

class Replicator {
 public:
  using Count = int (Replication::*)() const;

  Replicator(const partition::Plan& plan, Placement placement, const std::vector<Device>& devices,
             const std::map<WorkerId, std::int64_t>& held)
      : plan_(plan),
        devices_(devices),
        placement_(std::move(placement)),
        held_(held),
        speeds_(speeds_of(devices)),
        is_stream_(plan.objective == partition::Objective::throughput) {
    for (const Device& device : devices) {
      work_[device.id] = is_beside_hub(device, devices)
                             ? hub_cpu_s(plan, /*fused=*/false, device) * speeds_.at(device.id)
                             : 0;
    }
    for (const Partition& part : plan.partitions) {
      const std::vector<WorkerId> holders = holders_of(part);
      for (std::size_t i = 0; i < holders.size(); ++i) account(part, holders[i], i);
    }
  }

  // Gives each partition as many holders as `wanted` says.
  Placement fill(Count wanted, const WorkersByPartition& previous) && {
    std::multimap<double, const Partition*> heaviest_first;
    for (const Partition& part : plan_.partitions) {
      if (part.replication.replicas == 1) continue;
      if (const auto before = previous.find(part.name); before != previous.end())
        keep(part, before->second, (part.replication.*wanted)());
      heaviest_first.emplace(is_stream_ ? -work_of(part) : 0, &part);
    }
    for (const auto& [rank, part] : heaviest_first) add(*part, (part->replication.*wanted)());
    return std::move(placement_);
  }

 private:
  void keep(const Partition& part, const std::vector<WorkerId>& previous, int wanted) {
    for (const WorkerId& worker : previous) {
      const Device* device = find(worker);
      if (device != nullptr && may_add(part, *device) &&
          (device->quarantined || count_voters(part) < wanted))
        put(part, *device);
    }
  }

  void add(const Partition& part, int wanted) {
    while (count_voters(part) < wanted) {
      const Device* device = best_device(part);
      if (device == nullptr) return report_missing(part);
      put(part, *device);
    }
  }

  [[nodiscard]] const Device* find(const WorkerId& worker) const {
    const auto found = std::ranges::find(devices_, worker, &Device::id);
    return found == devices_.end() ? nullptr : &*found;
  }
  [[nodiscard]] std::vector<WorkerId> holders_of(const Partition& part) const {
    return planning::holders_of(placement_, part.name);
  }
  [[nodiscard]] bool may_add(const Partition& part, const Device& device) const {
    return obstacle_to(part, device) == Obstacle::none &&
           std::ranges::count(holders_of(part), device.id) == 0;
  }
  [[nodiscard]] int count_voters(const Partition& part) const {
    return static_cast<int>(std::ranges::count_if(
        holders_of(part), [this](const WorkerId& worker) { return !find(worker)->quarantined; }));
  }
  // A machine fails, or is faulty, as a whole.
  [[nodiscard]] bool is_on_machine_of(const Partition& part, const Device& device) const {
    return !device.machine.empty() &&
           std::ranges::any_of(holders_of(part), [&](const WorkerId& worker) {
             return find(worker)->machine == device.machine;
           });
  }

  [[nodiscard]] const Device* best_device(const Partition& part) const {
    const bool is_extra = count_voters(part) >= part.replication.regular_holders();
    const auto rank = [&](const Device& device) {
      const bool fits = held_.more(part, device.id) <= held_.room(device);
      // In a stream, every replica is a stage of the pipeline, so the busiest device is the limit.
      const bool is_stage = is_stream_ && fits;
      const double seconds = (work_of(part) + work_.at(device.id)) / speeds_.at(device.id);
      // Otherwise, a reserve might be given the memory that a copy was placed in.
      const std::size_t rivals = is_extra && !fits ? extras_.count(device.id) : 0;
      return std::tuple(is_on_machine_of(part, device), !is_stage, is_stage ? seconds : 0, rivals,
                        -held_.room(device));
    };
    const Device* best = nullptr;
    for (const Device& device : devices_) {
      if (device.quarantined || !may_add(part, device)) continue;
      if (best == nullptr || rank(device) < rank(*best)) best = &device;
    }
    return best;
  }

  void put(const Partition& part, const Device& device) {
    account(part, device.id, holders_of(part).size());
    placement_.copies[part.name].push_back(device.id);
  }
  void account(const Partition& part, const WorkerId& worker, std::size_t position) {
    held_.add(part, worker);
    work_[worker] += work_of(part);
    if (partition::has_layers(part.kind) && may_be_reserve(part.replication, position))
      extras_.insert(worker);
  }
  static bool may_be_reserve(const Replication& replication, std::size_t position) {
    return std::cmp_greater_equal(position, replication.regular_holders()) &&
           std::cmp_less(position, replication.holders());
  }

  // A worker to break ties is not required.
  void report_missing(const Partition& part) {
    if (count_voters(part) >= part.replication.replicas) return;
    placement_.unplaced.push_back(
        {part.name,
         fmt::format("has {} of {} replicas; another worker of {}{} is missing", count_voters(part),
                     part.replication.replicas, format_bytes(part.memory_bytes()),
                     part.safe_zone ? " in the safe zone" : "")});
  }

  const partition::Plan& plan_;
  const std::vector<Device>& devices_;
  Placement placement_;
  Holdings held_;
  const std::map<WorkerId, double> speeds_;
  const bool is_stream_;
  std::map<WorkerId, double> work_;
  std::multiset<WorkerId> extras_;  // Once for each replica that may be a reserve.
};

}  // namespace

Placement with_replicas(const partition::Plan& plan, Placement placement,
                        const std::vector<Device>& devices, const WorkersByPartition& previous,
                        const std::map<WorkerId, std::int64_t>& held) {
  return Replicator(plan, std::move(placement), devices, held)
      .fill(&Replication::regular_holders, previous);
}

Placement with_reserves(const partition::Plan& plan, Placement placement,
                        const std::vector<Device>& devices, const WorkersByPartition& previous,
                        const std::map<WorkerId, std::int64_t>& held) {
  return Replicator(plan, std::move(placement), devices, held)
      .fill(&Replication::holders, previous);
}

// Steps have no weights, and give way to a network when they are not running.
std::set<PartitionName> reserves_on(const Device& device, std::span<const Partition> partitions,
                                    const WorkersByPartition& holders) {
  Holdings held;
  std::vector<const Partition*> extras;
  for (const Partition& part : partitions) {
    const auto found = holders.find(part.name);
    if (found == holders.end() || !partition::has_layers(part.kind)) continue;
    const std::vector<WorkerId>& workers = found->second;
    const auto position = std::ranges::find(workers, device.id) - workers.begin();
    if (position == std::ssize(workers)) continue;
    // If a partition has more holders than it needs, they are all copies.
    const bool is_extra = position >= part.replication.regular_holders() &&
                          std::ssize(workers) <= part.replication.holders();
    is_extra ? extras.push_back(&part) : held.add(part, device.id);
  }
  std::set<PartitionName> reserves;
  for (const Partition* part : extras) {
    if (held.more(*part, device.id) <= held.room(device)) {
      held.add(*part, device.id);
    } else {
      reserves.insert(part->name);
    }
  }
  return reserves;
}

Placement without_reserves(const partition::Plan& plan, Placement placement,
                           const std::vector<Device>& devices) {
  if (partition::first_voted(plan) == nullptr) return placement;
  WorkersByPartition holders;
  for (const Partition& part : plan.partitions)
    holders[part.name] = holders_of(placement, part.name);
  for (const Device& device : devices) {
    for (const PartitionName& name : reserves_on(device, plan.partitions, holders))
      std::erase(placement.copies.at(name), device.id);
  }
  return placement;
}

}  // namespace hyps::planning
