#include "common/plan/planning/search/frugal.hpp"

#include <algorithm>
#include <cmath>

#include "common/plan/planning/holdings.hpp"
#include "common/plan/planning/tuning.hpp"

namespace hyps::planning {

namespace {

using partition::Plan;

struct Fitting {
  Plan plan;  // partitions name their workers
  std::int64_t held_bytes = 0;
};

// If all of it has room at the same time.
Result<Fitting> fitting(const std::vector<Device>& devices, const PlanFor& plan_for_devices) {
  HYPS_TRY(Plan plan, plan_for_devices(devices));
  const Placement placement = place(plan, devices, {}, {});
  Holdings held;
  for (auto& part : plan.partitions) {
    const auto worker = placement.worker_of.find(part.name);
    if (worker == placement.worker_of.end()) return invalid(placement.unplaced.front().reason);
    part.worker = worker->second;
    held.add(part, part.worker);
  }
  std::int64_t most = 0;
  for (const Device& device : devices) {
    if (held.room(device) < 0) {
      return invalid("worker '" + device.id.text + "' cannot keep all its partitions in memory");
    }
    most = std::max(most, held.bytes(device.id));
  }
  return Fitting{std::move(plan), most};
}

}  // namespace

Result<Plan> with_least_memory(const std::vector<Device>& devices,
                               const PlanFor& plan_for_devices) {
  auto best = fitting(devices, plan_for_devices);
  if (!best) return plan_for_devices(devices);  // some take turns: there is no memory to spare
  double too_little = 1;
  while (static_cast<double>(best->held_bytes) > too_little * tuning::kMemoryPrecision) {
    const double most = std::sqrt(too_little * static_cast<double>(best->held_bytes));
    std::vector<Device> smaller = devices;
    for (Device& device : smaller) {
      device.memory_bytes = std::min(device.memory_bytes, static_cast<std::int64_t>(most));
    }
    auto plan = fitting(smaller, plan_for_devices);
    if (plan) {
      best = std::move(plan);
    } else {
      too_little = most;
    }
  }
  return std::move(best->plan);
}

Result<Plan> on_fewest_devices(const std::vector<Device>& devices,
                               const PlanFor& plan_for_devices) {
  std::vector<Device> sorted = devices;
  std::erase_if(sorted, [](const Device& device) { return device.quarantined; });
  std::stable_sort(sorted.begin(), sorted.end(), [](const Device& a, const Device& b) {
    return a.memory_bytes > b.memory_bytes;
  });
  // Image and answer need one of the safe zone, whatever the number.
  const auto safe = std::find_if(sorted.begin(), sorted.end(),
                                 [](const Device& device) { return device.safe_zone; });
  if (safe != sorted.end()) std::rotate(sorted.begin(), safe, safe + 1);
  for (std::size_t count = 1; count <= sorted.size(); ++count) {
    const std::vector<Device> few(sorted.begin(),
                                  sorted.begin() + static_cast<std::ptrdiff_t>(count));
    auto plan = fitting(few, plan_for_devices);
    if (plan) return std::move(plan->plan);
  }
  return plan_for_devices(devices);
}

}  // namespace hyps::planning
