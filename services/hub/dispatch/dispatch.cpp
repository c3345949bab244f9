#include "services/hub/dispatch/dispatch.hpp"

#include <algorithm>

#include "services/hub/dispatch/ahead.hpp"
#include "services/hub/dispatch/rebalance.hpp"
#include "services/hub/dispatch/starts.hpp"
#include "services/hub/scheduler/fusion.hpp"
#include "services/hub/scheduler/ranking.hpp"
#include "services/hub/scheduler/resident.hpp"
#include "services/hub/scheduler/reuse.hpp"
#include "services/hub/tasks/assignment.hpp"
#include "services/hub/tasks/delivery.hpp"
#include "services/hub/tasks/recovery.hpp"
#include "services/hub/verification/ballots.hpp"
#include "services/hub/verification/reputations.hpp"

namespace hyps::hub {

namespace {

// Its worker is trusted, and this one is none of those that are checked all the same.
bool skips_vote(State& s, Task& task, const protocol::TaskKey& key, const protocol::Route* route) {
  if (route == nullptr || s.ballots.find(key) != nullptr) return false;
  if (!is_trusted(s, route->worker)) return false;
  const auto one_in = static_cast<std::uint64_t>(s.config.check_one_in);
  if (!task.is_checked) task.is_checked = s.random.below(one_in) == 0;
  return !*task.is_checked;
}

// The choice can change whenever nothing of the job is running or stored.
void choose_fusion(const State& s, const PlanState& plan, Job& job) {
  const auto is_idle = [](const Task& task) { return task.is(Task::State::idle); };
  if (plan.fused && std::ranges::all_of(job.tasks, is_idle)) {
    job.is_fused = should_fuse(s, plan, job);
  }
}

void dispatch_tasks_of(State& s, Job& job) {
  const PlanState* plan = job.plan;
  if (plan == nullptr) return;
  choose_fusion(s, *plan, job);
  for (const std::size_t i : plan->order) {
    Task& task = job.tasks[i];
    const auto& partition = plan->plan.partitions[i];
    if (!is_ready(*plan, job, i) || !task.is_due(s.now.steady)) continue;
    if (has_tensor(partition.outputs, partition::kAnswerTensor) &&
        s.ballots.has_unconfirmed(job.summary.id))
      continue;
    const protocol::Route* route = choose_route(s, *plan, job, i);
    if (partition.replication.votes() && !skips_vote(s, task, key_of(job, partition), route)) {
      open_or_continue(s, {&job, i});
    } else if (route != nullptr) {
      const Reuse reuse = choose_reuse(s, job, i, s.workers.at(route->worker));
      if (reuse == Reuse::wait) continue;
      task.set_reuse(reuse == Reuse::yes);
      dispatch(s, {&job, i}, *route);
    }
  }
}

}  // namespace

void schedule(State& s) {
  start_jobs(s);
  for (auto& [sequence, job] : s.jobs.active()) {
    if (job.summary.state == JobState::running) dispatch_tasks_of(s, job);
  }
  steal_waiting_tasks(s);
}

void dispatch(State& s, const TaskPlace& at, const protocol::Route& route,
              const WorkerId& taken_from) {
  const PartitionName& name = at.partition().name;
  // An extra worker was the best choice, so it stays for another minute.
  const Crowd* crowd = s.crowds.find({at.plan().id, name});
  if (crowd != nullptr && crowd->wanted > 0 && route != at.plan().routes_of(name).front()) {
    request_backup_worker(s, at.key());
  }
  Attempt& attempt = at.task().dispatch(begin_attempt(s, at, route, taken_from));
  attempt.resident = resident_outputs(s, *at.job, at.index, s.workers.at(route.worker));
  let_go_on(s, at, route.worker);
  send_request(s, at, attempt, Inputs::missing);
}

}  // namespace hyps::hub
