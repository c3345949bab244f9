#include "common/plan/planning/estimator.hpp"

#include <algorithm>
#include <cmath>

#include "common/plan/partition/shortcuts.hpp"
#include "common/plan/planning/hub_cost.hpp"
#include "common/plan/planning/tuning.hpp"

namespace hyps::planning {
namespace {

bool has_benchmark(const Device& device) {
  return std::isfinite(device.gflops) && device.gflops > 0;
}

double benchmark_or(const Device& device, double gflops_per_core) {
  return has_benchmark(device) ? device.gflops : gflops_per_core * std::max(1, device.cores);
}

// The limits keep every predicted time finite, whatever a worker reports.
double available_of(const Device& device, double gflops) {
  return std::clamp(gflops * device.model_speed / device.slowdown, 1e-6, 1e6);
}

double median_or(std::vector<double> values, double fallback) {
  std::ranges::sort(values);
  return values.empty() ? fallback : values[values.size() / 2];
}

}  // namespace

Device device_of(const protocol::WorkerInfo& info, const protocol::Pace& pace,
                 const protocol::Condition& condition) {
  return {.id = info.id,
          .memory_bytes = static_cast<std::int64_t>(info.memory_bytes),
          .cores = static_cast<int>(info.cores),
          .safe_zone = info.safe_zone,
          .gflops = pace.gflops * pace.cores,
          .machine = pace.machine,
          .part_of_machine = pace.machine_cores > 0 ? pace.cores / pace.machine_cores : 0,
          .runs_regions = info.can(protocol::capability::kRegions),
          .slowdown = condition.slowdown,
          .sending_rate = static_cast<double>(condition.sending_rate),
          .arriving_rate = static_cast<double>(condition.arriving_rate),
          .round_trip_s = std::min(condition.round_trip_s, 60.0)};
}

double gflops_of(const Device& device) {
  return available_of(device, benchmark_or(device, tuning::kAssumedGflopsPerCore));
}

std::map<WorkerId, double> speeds_of(const std::vector<Device>& devices) {
  std::vector<double> per_core;
  // A machine's best benchmark counts, because its other workers may have disturbed the rest.
  std::map<std::string, double> machines;
  for (const Device& device : devices) {
    if (!has_benchmark(device)) continue;
    per_core.push_back(device.gflops / std::max(1, device.cores));
    if (device.machine.empty() || device.part_of_machine <= 0) continue;
    double& best = machines[device.machine];
    best = std::max(best, device.gflops / device.part_of_machine);
  }
  const double usual = median_or(std::move(per_core), tuning::kAssumedGflopsPerCore);
  std::map<WorkerId, double> speeds;
  for (const Device& device : devices) {
    const auto machine = has_benchmark(device) ? machines.find(device.machine) : machines.end();
    const double gflops = machine == machines.end() ? benchmark_or(device, usual)
                                                    : machine->second * device.part_of_machine;
    speeds[device.id] = available_of(device, gflops) * 1e9;
  }
  return speeds;
}

void take_model_speeds(const std::map<WorkerId, double>& gflops, std::vector<Device>& devices) {
  for (Device& device : devices) device.model_speed = 1;
  const auto speeds = speeds_of(devices);
  std::vector<double> fractions;
  for (Device& device : devices) {
    const auto shown = gflops.find(device.id);
    if (shown == gflops.end()) continue;
    device.model_speed = shown->second * 1e9 / (speeds.at(device.id) * device.slowdown);
    fractions.push_back(device.model_speed);
  }
  const double usual = median_or(std::move(fractions), 1);
  for (Device& device : devices) {
    if (!gflops.contains(device.id)) device.model_speed = usual;
    // Its runs include time that the hub took, which the forecast charges separately.
    if (is_beside_hub(device, devices)) device.model_speed = std::max(device.model_speed, usual);
  }
}

ByteTimes byte_times(const Device& device, const Link& link) {
  const auto known_or = [](double rate, double fallback) { return rate > 0 ? rate : fallback; };
  const double usual =
      std::min(link.bytes_per_second, known_or(device.hub.link_rate, link.bytes_per_second));
  return {1 / known_or(device.sending_rate, known_or(device.arriving_rate, usual)),
          1 / known_or(device.arriving_rate, known_or(device.sending_rate, usual))};
}

double transfer_s(const Device& device, double bytes, const Link& link) {
  return link.latency_s + device.round_trip_s + bytes * byte_times(device, link).arriving_s;
}

bool RecentRuns::add(const Device& device, double seconds, double scale) {
  if (!has_benchmark(device) || seconds < tuning::kMinRunSeconds ||
      device.slowdown > tuning::kMaxRunSlowdown)
    return false;
  gflop_.push_back(seconds * device.gflops / scale);
  if (gflop_.size() > tuning::kMaxRuns) gflop_.pop_front();
  return true;
}

std::optional<double> RecentRuns::quantile(double fraction) const {
  if (gflop_.size() < tuning::kMinRuns) return std::nullopt;
  std::deque<double> sorted = gflop_;
  std::ranges::sort(sorted);
  return sorted[static_cast<std::size_t>(fraction * static_cast<double>(sorted.size()))];
}

bool ModelSpeed::add(const Device& device, const partition::Partition& part, double seconds,
                     Milliseconds now) {
  const bool decodes = part.kind == partition::Kind::tile && partition::reads_picture(part);
  if (!partition::has_layers(part.kind) || decodes ||
      now - sampled_at_ < tuning::kSpeedSampleInterval ||
      !runs_.add(device, seconds, work_of(part) * 1e-9))
    return false;
  sampled_at_ = now;
  // The fastest third counts, because a worker reports other load some seconds after it begins.
  const auto cost = runs_.quantile(1.0 / 3);
  if (!cost) return false;
  const double estimate = 1 / *cost;
  if (std::max(estimate, fraction_) < std::min(estimate, fraction_) * tuning::kMinSpeedChange)
    return false;
  fraction_ = estimate;
  return true;
}

}  // namespace hyps::planning
