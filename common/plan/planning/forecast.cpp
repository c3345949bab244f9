#include <algorithm>
#include <limits>
#include <map>
#include <string>

#include "common/plan/partition/overlaps.hpp"
#include "common/plan/planning/holdings.hpp"

namespace hyps::planning {

double Forecast::by(partition::Objective objective) const {
  switch (objective) {
    case partition::Objective::throughput:
      return interval_s;
    case partition::Objective::memory:
      return held_bytes;
    case partition::Objective::bytes:
      return moved_bytes;
    case partition::Objective::devices:
      return devices;
    case partition::Objective::latency:
      break;
  }
  return latency_s;
}

Forecast forecast_of(const partition::Plan& plan, const Placement& placement,
                     const std::vector<Device>& devices, const Link& link) {
  Forecast forecast{predict_latency_s(plan, placement, devices, link),
                    predict_interval_s(plan, placement, devices, link)};
  Holdings held;
  std::map<std::string, WorkerId> made_by;  // who keeps what it has made: it is not sent there
  const partition::Plan tasks = partition::as_tasks(plan);
  for (const auto& part : tasks.partitions) {
    const auto worker = placement.worker_of.find(part.name);
    if (worker == placement.worker_of.end()) {
      constexpr double kNone = std::numeric_limits<double>::infinity();
      return {kNone, kNone, kNone, kNone, kNone};
    }
    held.add(part, worker->second);
    forecast.held_bytes =
        std::max(forecast.held_bytes, static_cast<double>(held.bytes(worker->second)));
    for (const auto& output : part.outputs) made_by[output.name] = worker->second;
    if (part.kind == partition::Kind::ingest) continue;  // a picture has any size
    for (const auto& input : part.inputs) {
      if (made_by[input.name] == worker->second) continue;
      forecast.moved_bytes += static_cast<double>(input.bytes());
    }
  }
  forecast.devices = static_cast<double>(held.all().size());
  return forecast;
}

}  // namespace hyps::planning
