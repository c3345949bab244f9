#include "services/hub/scheduler/quick.hpp"

#include <algorithm>

#include "common/messaging/parcel.hpp"
#include "services/hub/scheduler/estimates.hpp"
#include "services/hub/scheduler/shared_inputs.hpp"

namespace hyps::hub {

namespace {

constexpr double kMostQuickTasks = 64;  // a worker keeps 256 tasks at most
constexpr std::int64_t kMostRunning = 256;

bool is_small(std::int64_t bytes) {
  return bytes <= static_cast<std::int64_t>(bus::kSmallTensorBytes);
}

}  // namespace

bool is_soon_done(const State& s, const PlanState& plan, std::size_t index, const Worker& worker) {
  return plan.costs.is_measured(index) &&
         compute_ms(s, plan, index, worker) * static_cast<double>(s.config.worker_credits) <
             static_cast<double>(s.config.worker_ahead_ms);
}

std::size_t most_quick_tasks(const State& s, const Job& job, const PlanState& plan,
                             std::size_t index, const WorkerId& worker) {
  const auto& partition = plan.plan.partitions[index];
  if (!is_soon_done(s, plan, index, s.workers.at(worker))) return 0;
  const auto shared = shared_inputs(s, job, plan, index, worker);
  // What is not stored yet arrives in several chunks (relays.hpp).
  const auto is_small_input = [&](const auto& input) {
    if (shared.contains(input.name)) return true;
    const auto stored = job.stored.find(input.name);
    return stored != job.stored.end() && is_small(static_cast<std::int64_t>(stored->second.bytes));
  };
  const bool is_light =
      std::all_of(partition.inputs.begin(), partition.inputs.end(), is_small_input) &&
      std::all_of(partition.outputs.begin(), partition.outputs.end(),
                  [](const auto& output) { return is_small(output.bytes()); });
  if (!is_light) return 0;
  const double ms = std::max(compute_ms(s, plan, index, s.workers.at(worker)), 0.001);
  const double most = static_cast<double>(s.config.worker_ahead_ms) / ms;
  return static_cast<std::size_t>(std::min(most, kMostQuickTasks));
}

bool may_start(const State& s, const PlanState& plan, std::int64_t running, std::int64_t limit) {
  if (running < limit) return true;
  std::int64_t bytes = 0;  // that a job stores on its way, but for its input
  for (const auto& partition : plan.plan.partitions) {
    for (const auto& output : partition.outputs) bytes += output.bytes();
  }
  return running < kMostRunning && (running + 1) * bytes <= s.config.bytes_in_flight;
}

}  // namespace hyps::hub
