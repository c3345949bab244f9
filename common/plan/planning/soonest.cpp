#include "common/plan/planning/soonest.hpp"

#include <algorithm>
#include <limits>
#include <tuple>

#include "common/plan/planning/numbers.hpp"

namespace hyps::planning {

namespace {

constexpr std::size_t kMostPlacingSteps = 20'000;  // a manager places at every change

}  // namespace

std::optional<Placement> soonest(const partition::Plan& plan, std::vector<Device> devices,
                                 const std::map<PartitionName, WorkerId>& fixed,
                                 const std::map<WorkerId, std::int64_t>& held) {
  for (Device& device : devices) {
    const auto used = held.find(device.id);
    if (used != held.end()) device.memory_bytes -= used->second;
  }
  // Of devices that are alike the roomiest: else one would have all small networks.
  std::sort(devices.begin(), devices.end(), [](const Device& a, const Device& b) {
    return std::tuple(-a.memory_bytes, a.id) < std::tuple(-b.memory_bytes, b.id);
  });
  const auto& parts = plan.partitions;
  const bool in_turn = std::none_of(parts.begin(), parts.end(), [](const auto& part) {
    return partition::is_sibling(part.kind);
  });
  if (!in_turn || devices.size() < 2) return std::nullopt;
  Crew crew = crew_of(plan, devices, {});
  for (std::size_t d = 0; d < devices.size(); ++d) {
    for (std::size_t p = 0; p < parts.size(); ++p) {
      const auto worker = fixed.find(parts[p].name);
      if (worker == fixed.end() || worker->second == devices[d].id) continue;
      crew.layer_s[d][p] = std::numeric_limits<double>::infinity();
    }
  }
  const auto runs = best_runs(network_of(plan, devices), crew, kMostPlacingSteps);
  if (!runs) return std::nullopt;
  Placement placement;
  for (const Run& run : runs->runs) {
    placement.worker_of[parts[run.begin].name] = devices[run.device].id;
  }
  return placement;
}

}  // namespace hyps::planning
