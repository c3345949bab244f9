#include "services/hub/tasks/second_tries.hpp"

#include <algorithm>

#include "services/hub/scheduler/objections.hpp"

namespace hyps::hub {

namespace {

// A manager has this long to give the partition to a worker that the job does not avoid.
constexpr Milliseconds kRouteTimeout{10'000};

// Whether every worker that holds the task's partition is avoided or cannot run it.
bool is_blocked(const State& s, const Task& task) {
  bool avoids_any = false;
  for (const protocol::Route& route : task.routes()) {
    const Objection objection = objection_to_task(s, task, route.worker, As::alone);
    if (passes_by_itself(objection)) return false;
    avoids_any = avoids_any || objection == Objection::tried;
  }
  return avoids_any;
}

}  // namespace

Failure final_failure(const State& s, const WorkerId& worker,
                      const protocol::TaskFailure& failure) {
  const auto is_larger = [&](const Worker& other) {
    return other.info.safe_zone && other.info.memory_bytes > s.workers.at(worker).info.memory_bytes;
  };
  const bool fits_nowhere = failure.code == FailureCode::no_memory &&
                            std::ranges::none_of(s.workers.devices(), is_larger);
  const FailureCode code = fits_nowhere ? FailureCode::input_too_large : failure.code;
  // The sender of a bad image need not know which step has noticed it.
  if (kind_of(code).culprit == protocol::Culprit::input) return {code, failure.message};
  return {code, failure.task.partition.text + ": " + failure.message};
}

void SecondTries::on_rejected(Task& task, const WorkerId& worker,
                              const protocol::TaskFailure& rejection) {
  Job& job = task.job();
  const Failure failure = final_failure(s_, worker, rejection);
  // The hub's own jobs are meant to show what this very worker computes.
  if (is_internal(job.summary())) return lifecycle_.fail(job, failure);
  if (failure.code == FailureCode::no_memory) {
    Job::Detour& detour = job.take_detour();
    detour.failure = failure;
    detour.memory_bytes = s_.workers.at(worker).info.memory_bytes;
    return attempts_.revoke(task, worker, rejection.message, Cause::moved);
  }
  if (failure.code != FailureCode::not_finite || !avoid_makers(task, worker))
    return lifecycle_.fail(job, failure);
  migration_.restart(job, rejection.message);
}

// Any task may have produced the values, so each avoids its worker if another could replace it.
// Returns false if none can, or if this was the second try.
bool SecondTries::avoid_makers(Task& last, const WorkerId& worker) {
  Job::Detour& detour = last.job().take_detour();
  if (std::exchange(detour.has_overflowed, true)) return false;
  for (const Task& task : last.job().tasks()) {
    if (&task != &last && !task.maker()) continue;
    const WorkerId& maker = &task == &last ? worker : task.maker()->worker;
    if (!can_be_replaced(s_, maker, task.partition())) continue;
    detour.avoided[task.key().partition] = maker;
    for (const PartitionName& stage : task.stages()) detour.avoided[stage] = maker;
    if (task.routes().size() < 2) attempts_.request_backup(task.key());
  }
  return !detour.avoided.empty();
}

void SecondTries::follow_detour(Job& job) {
  Job::Detour& detour = job.take_detour();
  const auto tasks = job.tasks();
  const auto blocked = std::ranges::find_if(
      tasks, [this](const Task& task) { return task.is_ready() && is_blocked(s_, task); });
  if (blocked == tasks.end()) return detour.blocked_since.reset();
  // The manager chooses the workers, so only more of them than are unsuitable are sure to help.
  const auto unsuitable = std::ranges::count_if(s_.workers.devices(), [&](const Worker& worker) {
    return worker.online && worker.info.safe_zone && !may_decode(detour, worker);
  });
  attempts_.request_backup(blocked->key(), std::max(1, static_cast<int>(unsuitable)));
  if (!detour.blocked_since) detour.blocked_since = s_.now.steady;
  if (s_.now.steady - *detour.blocked_since < kRouteTimeout) return;
  detour.blocked_since.reset();
  if (!detour.avoided.contains(blocked->key().partition))
    return lifecycle_.fail(job, Failure(detour.failure));
  for (const Task& task : tasks) {
    if (is_blocked(s_, task)) detour.avoided.erase(task.key().partition);
  }
}

void SecondTries::tick() {
  for (auto& [place, job] : jobs_.active()) {
    if (job.is(JobState::running) && job.detour() != nullptr && io_.is_connected())
      follow_detour(job);
  }
}

}  // namespace hyps::hub
