#include "common/plan/planning/copies.hpp"

#include <algorithm>
#include <tuple>

#include "common/plan/planning/holdings.hpp"
#include "common/plan/planning/hub_cost.hpp"
#include "common/plan/planning/policy.hpp"
#include "common/plan/planning/tuning.hpp"

namespace hyps::planning {
namespace {

struct CopySet {
  partition::Partition part;
  std::vector<PartitionName> members;  // Several for a fused plan, which is copied as a whole.
  std::vector<WorkerId> workers;
  bool can_grow = true;

  [[nodiscard]] double work_per_copy() const {
    return part.replication.runs() * work_of(part) / static_cast<double>(workers.size());
  }
};

std::vector<CopySet> copy_sets_of(const partition::Plan& plan, const Placement& placement) {
  std::vector<CopySet> sets;
  for (const auto& part : plan.partitions) {
    const bool is_voted_network = part.replication.votes() && partition::has_layers(part.kind);
    sets.push_back({part,
                    {part.name},
                    holders_of(placement, part.name),
                    part.worker.empty() && (part.replication.replicas == 1 || is_voted_network)});
  }
  if (!is_fused(plan, placement)) return sets;
  return {{partition::fuse(plan),
           {sets[1].part.name, sets[0].part.name, sets[2].part.name},
           sets[1].workers,
           std::ranges::all_of(sets, &CopySet::can_grow)}};
}

// A machine is faulty as a whole, so a copy must not give it a second vote against other machines.
bool would_vote_twice(const CopySet& set, const Device& device,
                      const std::vector<Device>& devices) {
  const auto is_beside = [&](const Device& other) { return other.machine == device.machine; };
  return set.part.replication.votes() && !device.machine.empty() &&
         !std::ranges::all_of(devices, is_beside) &&
         std::ranges::any_of(devices, [&](const Device& other) {
           return is_beside(other) && std::ranges::count(set.workers, other.id) > 0;
         });
}

const Device* best_host(const CopySet& set, const std::vector<Device>& devices,
                        const WorkersByPartition& previous, const Holdings& held) {
  const auto before = previous.find(set.members.front());
  const auto rank = [&](const Device& device) {
    const bool had_it =
        before != previous.end() && std::ranges::count(before->second, device.id) > 0;
    return std::tuple(!had_it, is_beside_hub(device, devices), -held.room(device), device.id);
  };
  const Device* best = nullptr;
  for (const Device& device : devices) {
    const bool fits =
        is_eligible(set.part, device) && held.more(set.part, device.id) <= held.room(device) &&
        std::ranges::count(set.workers, device.id) == 0 && !would_vote_twice(set, device, devices);
    if (fits && (best == nullptr || rank(device) < rank(*best))) best = &device;
  }
  return best;
}

}  // namespace

std::vector<WorkerId> holders_of(const Placement& placement, const PartitionName& partition) {
  std::vector<WorkerId> holders;
  if (const auto first = placement.worker_of.find(partition); first != placement.worker_of.end())
    holders.push_back(first->second);
  if (const auto others = placement.copies.find(partition); others != placement.copies.end())
    holders.insert(holders.end(), others->second.begin(), others->second.end());
  return holders;
}

bool is_fused(const partition::Plan& plan, const Placement& placement) {
  const auto& workers = placement.worker_of;
  return partition::is_fusable(plan) && workers.size() == plan.partitions.size() &&
         std::ranges::all_of(
             workers, [&](const auto& entry) { return entry.second == workers.begin()->second; });
}

Placement with_copies(const partition::Plan& plan, Placement placement,
                      const std::vector<Device>& devices, const WorkersByPartition& previous,
                      const std::map<WorkerId, std::int64_t>& held) {
  if (placement.worker_of.size() != plan.partitions.size()) return placement;
  std::vector<CopySet> sets = copy_sets_of(plan, placement);
  Holdings holdings(held);
  double total_work = 0;
  for (const CopySet& set : sets) {
    for (const WorkerId& worker : set.workers) holdings.add(set.part, worker);
    total_work += set.part.replication.runs() * work_of(set.part);
  }
  const double target_work =
      total_work / (tuning::kOverprovisioning * static_cast<double>(devices.size()));
  for (;;) {
    CopySet& bottleneck = *std::ranges::max_element(
        sets, {}, [](const CopySet& set) { return std::pair(set.can_grow, set.work_per_copy()); });
    if (!bottleneck.can_grow || bottleneck.work_per_copy() <= target_work) return placement;
    const Device* host = best_host(bottleneck, devices, previous, holdings);
    bottleneck.can_grow = host != nullptr;
    if (host == nullptr) continue;
    holdings.add(bottleneck.part, host->id);
    bottleneck.workers.push_back(host->id);
    for (const PartitionName& name : bottleneck.members) placement.copies[name].push_back(host->id);
  }
}

}  // namespace hyps::planning
