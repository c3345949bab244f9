#include <algorithm>
#include <limits>

#include "common/plan/partition/overlaps.hpp"
#include "common/plan/planning/copies.hpp"
#include "common/plan/planning/hub_cost.hpp"
#include "common/plan/planning/planning.hpp"
#include "common/plan/planning/speed.hpp"

namespace hyps::planning {

namespace {

// For each worker that holds a partition, its seconds per image.
using Holders = std::map<WorkerId, double>;

// Shares one image among the holders so that the busiest ends as early as possible.
void share_work(Holders holders, std::map<WorkerId, double>& busy) {
  for (;;) {
    double images = 1;
    double rate = 0;
    for (const auto& [worker, seconds] : holders) {
      images += busy[worker] / seconds;
      rate += 1 / seconds;
    }
    const double level_s = images / rate;
    if (std::erase_if(holders, [&](const auto& holder) { return busy[holder.first] > level_s; }) >
        0) {
      continue;
    }
    for (const auto& [worker, seconds] : holders) busy[worker] = level_s;
    return;
  }
}

}  // namespace

double predict_interval_s(const partition::Plan& plan, const Placement& placement,
                          const std::vector<Device>& devices, const Link& link) {
  constexpr double kMinSeconds = 1e-12;
  const auto speeds = speeds_of(devices);
  const bool fused = is_fused(plan, placement);
  std::vector<Holders> tasks;
  for (const auto& part : plan.partitions) {
    const auto first = placement.worker_of.find(part.name);
    if (first == placement.worker_of.end() || !speeds.contains(first->second)) {
      return std::numeric_limits<double>::infinity();
    }
    if (fused && !partition::has_layers(part.kind)) continue;
    const partition::Partition task =
        fused ? partition::fuse(plan) : partition::as_task(part, /*reuses=*/true);
    const auto copies = placement.copies.find(part.name);
    Holders& holders = tasks.emplace_back();
    for (const Device& device : devices) {
      const bool has_copy =
          copies != placement.copies.end() && std::ranges::count(copies->second, device.id) > 0;
      if (device.id != first->second && !has_copy) continue;
      holders[device.id] = std::max(kMinSeconds, busy_s(task, device, speeds.at(device.id), link));
    }
  }
  std::ranges::stable_sort(tasks, {}, [](const Holders& holders) { return holders.size(); });
  std::map<WorkerId, double> busy;
  for (const Holders& holders : tasks) share_work(holders, busy);
  double longest_s =
      hub_cost_of(partition::as_tasks(plan), placement, devices, link).bottleneck_s();
  for (const auto& [worker, seconds] : busy) longest_s = std::max(longest_s, seconds);
  return longest_s;
}

}  // namespace hyps::planning
