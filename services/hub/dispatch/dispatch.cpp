#include "services/hub/dispatch/dispatch.hpp"

#include <algorithm>

#include "services/hub/dispatch/ahead.hpp"
#include "services/hub/dispatch/rebalance.hpp"
#include "services/hub/scheduler/fusion.hpp"
#include "services/hub/scheduler/quick.hpp"
#include "services/hub/scheduler/ranking.hpp"
#include "services/hub/scheduler/resident.hpp"
#include "services/hub/scheduler/reuse.hpp"
#include "services/hub/scheduler/room.hpp"
#include "services/hub/tasks/assignment.hpp"
#include "services/hub/tasks/delivery.hpp"
#include "services/hub/tasks/recovery.hpp"
#include "services/hub/verification/ballots.hpp"
#include "services/hub/verification/reputations.hpp"

namespace hyps::hub {

namespace {

// DeepThings' baselines, which have no queue of tiles, take one image after another.
bool has_fixed_tiles(const partition::Plan& plan) {
  return std::any_of(plan.partitions.begin(), plan.partitions.end(), [](const auto& part) {
    return part.kind == partition::Kind::tile && !part.worker.empty();
  });
}

bool shares_work(const PlanState& plan) {
  return std::ranges::any_of(plan.routes, [&](const auto& entry) {
    return entry.second.size() > 1 && !plan.plan.find(entry.first)->replication.votes();
  });
}

// A stream of images is to keep every worker of its plan busy, with another one in its hands; and
// so are several images at a time, where workers share partitions.
std::int64_t in_flight(const State& s, const PlanState& plan) {
  if (has_fixed_tiles(plan.plan)) return 1;
  if (plan.plan.objective != partition::Objective::throughput && !shares_work(plan)) {
    return s.config.jobs_in_flight;
  }
  std::map<WorkerId, std::int64_t> batches;  // the largest of each worker
  for (const auto& [name, routes] : plan.routes) {
    const auto* partition = plan.plan.find(name);
    for (const auto& route : routes) {
      const Worker* worker = s.workers.find(route.worker);
      if (partition == nullptr || worker == nullptr) continue;
      std::int64_t& batch = batches[route.worker];
      batch = std::max(batch, batch_of(*worker, *partition));
    }
  }
  std::int64_t credits = 0;
  for (const auto& [worker, batch] : batches) credits += s.config.worker_credits * batch;
  return std::max(s.config.jobs_in_flight, credits);
}

// How many frames of a source run at a time if they are not fused: one or, in a throughput plan,
// enough to occupy its workers.
std::int64_t most_of_source(const PlanState& plan) {
  if (plan.plan.objective != partition::Objective::throughput && !plan.fused) return 1;
  std::set<WorkerId> workers;
  std::set<WorkerId> with_copies;
  for (const auto& [partition, routes] : plan.routes) {
    for (const auto& route : routes) {
      (&route == &routes.front() ? workers : with_copies).insert(route.worker);
    }
  }
  return std::max<std::int64_t>(1, std::ssize(workers) + std::ssize(with_copies));
}

// The managers are asked to give the workers that own the job's source all of its whole layers.
void note_source(State& s, const JobSummary& job) {
  for (const auto& [id, worker] : s.workers) {
    if (!worker.online || !worker.sources.contains(job.source)) continue;
    if (s.models.note_source_worker(job.model, id, s.now.steady)) s.due.snapshot = true;
  }
}

void start_jobs(State& s) {
  std::map<ModelName, std::int64_t> running;
  std::map<Line, std::int64_t> of_source;  // of those whose newest picture is wanted
  std::map<PlanId, std::int64_t> unsent;   // Fused camera frames that have no worker yet.
  for (const auto& [place, job] : s.jobs.active()) {
    if (job.summary.state != JobState::running || job.held_result) continue;
    ++running[job.summary.model];
    if (!job.summary.keeps_newest) continue;
    ++of_source[line_of(job.summary)];
    if (job.is_fused && job.tasks.back().is(Task::State::idle)) ++unsent[job.summary.plan];
  }
  for (const auto& [name, model] : s.models) {
    const PlanState* plan = s.plans.find(model.plan);
    if (plan == nullptr || s.jobs.waiting(name).empty()) continue;
    const std::int64_t limit = in_flight(s, *plan);
    const auto can_start = [&](const Job& job) {
      if (!job.summary.keeps_newest) return true;
      return should_fuse(s, *plan, job) ? count_hungry_workers(s, *plan, job) > unsent[plan->id]
                                        : of_source[line_of(job.summary)] < most_of_source(*plan);
    };
    while (may_start(s, *plan, running[name], limit)) {
      Job* next = s.jobs.next_waiting(name, can_start);
      if (next == nullptr) break;
      Job& job = *next;
      if (job.summary.keeps_newest) ++of_source[line_of(job.summary)];
      note_source(s, job.summary);
      s.jobs.start(job, *plan);
      if (job.summary.keeps_newest && should_fuse(s, *plan, job)) ++unsent[plan->id];
      ++running[name];
      s.due.status = true;
    }
  }
}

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
