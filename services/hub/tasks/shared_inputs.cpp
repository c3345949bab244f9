#include "services/hub/tasks/shared_inputs.hpp"

#include <algorithm>

#include "services/hub/jobs/jobs.hpp"
#include "services/hub/tasks/orders.hpp"

namespace hyps::hub {

namespace {

bool takes(const partition::Partition& partition, const std::string& tensor) {
  return std::any_of(partition.inputs.begin(), partition.inputs.end(),
                     [&](const auto& input) { return input.name == tensor; });
}

// It has been sent its inputs, and has not said that it needs them no more.
bool is_with(const Task& task, const WorkerId& worker) {
  if (task.state != Task::State::dispatched) return false;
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
    const auto& outputs = plan.plan.partitions[index].outputs;
    return std::any_of(outputs.begin(), outputs.end(),
                       [&](const auto& output) { return output.name == tensor; });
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
  const auto taker = s.workers.find(worker);
  if (taker == s.workers.end()) return shared;
  for (const auto& input : plan.plan.partitions[index].inputs) {
    const auto stored = job.stored.find(input.name);
    const std::uint64_t bytes = stored == job.stored.end() ? 0 : stored->second.bytes;
    if (bytes <= static_cast<std::uint64_t>(s.config.share_inputs_above)) continue;
    if (keeps_result(s, taker->second, bytes) && has_made(job, plan, input.name, taker->second)) {
      shared.insert(input.name);
      continue;
    }
    for (std::size_t i = 0; i < job.tasks.size(); ++i) {
      if (i == index || !is_with(job.tasks[i], worker)) continue;
      if (takes(plan.plan.partitions[i], input.name)) {
        shared.insert(input.name);
        break;
      }
    }
  }
  return shared;
}

void release_kept_results(State& s, const Job& job) {
  const PlanState* plan = s.find_plan(job.summary.plan);
  if (plan == nullptr) return;
  for (const auto& [index, maker] : job.made_by) {
    const Worker* worker = s.find_worker(maker.worker);
    if (worker == nullptr || worker->info.incarnation != maker.incarnation) continue;
    const partition::Partition& partition = plan->plan.partitions[index];
    const bool keeps =
        std::any_of(partition.outputs.begin(), partition.outputs.end(), [&](const auto& output) {
          const auto stored = job.stored.find(output.name);
          return stored != job.stored.end() && keeps_result(s, *worker, stored->second.bytes);
        });
    if (keeps) s.send_worker(maker.worker, protocol::Forget{key_of(job, partition)});
  }
}

void on_lacking(State& s, const WorkerId& worker, const protocol::Lacking& lacking) {
  const auto at = find_task(s, lacking.task);
  if (!at) return;
  Task& task = at->job->tasks[at->index];
  Attempt* given = task.with(worker);
  const bool is_its = task.state == Task::State::dispatched && given != nullptr &&
                      given->epoch == lacking.epoch && given->shares;
  if (is_its) send_task(s, *at, worker);
}

}  // namespace hyps::hub
