#include "services/hub/scheduler/shared_inputs.hpp"

#include <algorithm>

namespace hyps::hub {

namespace {

// It has been sent its inputs, and has not said that it needs them no more.
bool is_with(const Task& task, const WorkerId& worker) {
  if (!task.is(Task::State::dispatched)) return false;
  const Attempt* given = task.with(worker);
  return given != nullptr && !given->done;
}

// This very process has made it.
bool has_made(const Job& job, const PlanState& plan, const std::string& tensor,
              const Worker& worker) {
  return std::any_of(job.made_by.begin(), job.made_by.end(), [&](const auto& entry) {
    const auto& [index, maker] = entry;
    if (maker.worker != worker.info.id || maker.incarnation != worker.info.incarnation)
      return false;
    return has_tensor(plan.plan.partitions[index].outputs, tensor);
  });
}

}  // namespace

bool keeps_result(const State& s, const Worker& worker, std::uint64_t bytes) {
  return bytes > static_cast<std::uint64_t>(s.config.share_inputs_above) &&
         worker.capabilities.has(protocol::capability::kKeptResults);
}

std::set<std::string> shared_inputs(const State& s, const Job& job, const PlanState& plan,
                                    std::size_t index, const WorkerId& worker) {
  std::set<std::string> shared;
  const auto* taker = s.workers.find(worker);
  if (taker == nullptr) return shared;
  for (const auto& input : partition_of(job, index).inputs) {
    const auto stored = job.stored.find(input.name);
    const std::uint64_t bytes = stored == job.stored.end() ? 0 : stored->second.bytes;
    if (bytes <= static_cast<std::uint64_t>(s.config.share_inputs_above)) continue;
    if (keeps_result(s, *taker, bytes) && has_made(job, plan, input.name, *taker)) {
      shared.insert(input.name);
      continue;
    }
    for (std::size_t i = 0; i < job.tasks.size(); ++i) {
      if (i == index || !is_with(job.tasks[i], worker)) continue;
      if (has_tensor(plan.plan.partitions[i].inputs, input.name)) {
        shared.insert(input.name);
        break;
      }
    }
  }
  return shared;
}

}  // namespace hyps::hub
