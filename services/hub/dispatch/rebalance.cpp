#include "services/hub/dispatch/rebalance.hpp"

#include <algorithm>

#include "services/hub/dispatch/dispatch.hpp"
#include "services/hub/jobs/release.hpp"
#include "services/hub/scheduler/estimates.hpp"
#include "services/hub/scheduler/quick.hpp"
#include "services/hub/scheduler/ranking.hpp"
#include "services/hub/scheduler/resident.hpp"
#include "services/hub/tasks/recovery.hpp"

namespace hyps::hub {
namespace {

constexpr double kStealingGain = 1.25;  // A smaller gain does not pay for sending the inputs again.

template <typename Visit>
void for_each_movable(State& s, Visit visit) {
  for (auto& [place, job] : s.jobs.active()) {
    const PlanState* plan = job.plan;
    if (plan == nullptr || job.summary.state != JobState::running) continue;
    for (std::size_t i = 0; i < job.tasks.size(); ++i) {
      if (const Attempt* attempt = movable_attempt(s, {&job, i})) {
        visit(s, *plan, {&job, i}, *attempt);
      }
    }
  }
}

void steal_if_faster(State& s, const PlanState& plan, const TaskPlace& at, const Attempt& attempt) {
  // A fused frame waits only to cover its round trip. A worker that is idle meanwhile has been left
  // out on purpose.
  if (at.job->summary.keeps_newest && at.job->is_fused) return;
  const Worker& holder = s.workers.at(attempt.worker);
  if (!attempt.received.empty() || is_soon_done(s, plan, at.index, holder)) return;
  const protocol::TaskKey key = at.key();
  const double wait_ms = holder.credits.backlog_ms(s.now.steady, key);
  if (wait_ms == 0) return;
  const double finish_ms = wait_ms + compute_ms(s, plan, at.index, holder);
  for (const Candidate& c : rank(s, plan, *at.job, at.index)) {
    if (!c.is_idle || !c.has_credit || c.health != Candidate::Health::good) continue;
    const double transfer = transfer_ms(plan, *at.job, at.index, s.workers.at(c.route->worker));
    if ((transfer + c.compute_ms) * kStealingGain >= finish_ms) continue;
    release_attempts(s, at);
    return dispatch(s, at, *c.route, holder.info.id);
  }
}

void double_if_late(State& s, const PlanState& plan, const TaskPlace& at, const Attempt& attempt) {
  if (!is_overdue(s, plan, at.index, attempt, static_cast<double>(s.config.straggler_factor),
                  Milliseconds(s.config.straggler_after_ms))) {
    return;
  }
  const protocol::TaskKey key = at.key();
  request_backup_worker(s, key);
  for (const Candidate& c : rank(s, plan, *at.job, at.index)) {
    if (!c.has_credit || c.health == Candidate::Health::failed) continue;
    s.io.log(Log::Level::warn, "task.late",
             {{"job", key.job.text},
              {"partition", key.partition.text},
              {"worker", attempt.worker.text},
              {"also", c.route->worker.text}});
    s.workers.mark_straggler(attempt.worker, key);
    return dispatch(s, at, *c.route);
  }
}

}  // namespace

const Attempt* movable_attempt(const State& s, const TaskPlace& at) {
  const Task& task = at.task();
  if (!task.is(Task::State::dispatched) || task.attempts().size() != 1 ||
      task.attempts().front().done) {
    return nullptr;
  }
  if (has_resident_inputs(*at.job, at.partition())) return nullptr;
  // A vote has its own redundancy, and a suspect must be alone on its worker.
  const auto key = at.key();
  return s.ballots.find(key) == nullptr && !s.suspects.contains(key) ? &task.attempts().front()
                                                                     : nullptr;
}

void steal_waiting_tasks(State& s) {
  const auto could_steal = [](const auto& entry) {
    const Worker& worker = entry.second;
    return !worker.loaded.empty() && worker.credits.queue().empty();
  };
  if (std::any_of(s.workers.begin(), s.workers.end(), could_steal))
    for_each_movable(s, steal_if_faster);
}

void double_stragglers(State& s) {
  if (s.io.is_connected()) for_each_movable(s, double_if_late);
}

void note_computed(State& s, const WorkerId& id, const protocol::TaskDone& done) {
  const double ms = static_cast<double>(done.compute_us) / 1000;
  if (!s.workers.note_computed(id, done.task, ms, s.now.steady)) return;
  const Worker* worker = s.workers.find(id);
  s.due.schedule = true;
  const PlanState* plan = s.plans.find(done.task.plan);
  const auto index = plan == nullptr ? std::nullopt : index_of(*plan, done.task.partition);
  if (!index) return;
  const double sustained_ms = std::min(ms, compute_ms(s, *plan, *index, *worker));
  const Job* job = s.jobs.find(done.task.job);
  const bool is_frame = job != nullptr && job->summary.keeps_newest;
  s.plans.costs(plan->id).add_compute(*index, worker->device, ms, s.now.steady, is_frame);
  // Short tasks on a throttled worker never reach straggler_after_ms, but need help just as much.
  constexpr double kNoticeableMs = 50;
  const double limit_ms = static_cast<double>(s.config.straggler_factor) *
                          plan->costs.healthy_ms(*index, worker->device);
  if (s.config.help_after_ms > 0 && sustained_ms > limit_ms + kNoticeableMs) {
    request_backup_worker(s, done.task);
  }
}

}  // namespace hyps::hub
