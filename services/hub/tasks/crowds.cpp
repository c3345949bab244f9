#include "services/hub/tasks/crowds.hpp"

#include <algorithm>

#include "services/hub/jobs/jobs.hpp"
#include "services/hub/tasks/fusion.hpp"
#include "services/hub/tasks/quick.hpp"
#include "services/hub/tasks/rebalance.hpp"
#include "services/hub/workers/reputations.hpp"

namespace hyps::hub {

namespace {

constexpr Milliseconds kPause{1'000};  // between two waiting tasks of one crowd
constexpr Milliseconds kBackupStays{60'000};
constexpr Milliseconds kHelpStays{600'000};

// Not where the plan says who has a partition, or that devices are to have little.
bool may_have_more(const partition::Plan& plan, const partition::Partition& partition) {
  const bool wants_speed = plan.objective == partition::Objective::latency ||
                           plan.objective == partition::Objective::throughput;
  return wants_speed && partition.worker.text.empty() && partition.replication.replicas <= 1 &&
         partition.kind != partition::Kind::report;
}

bool waits(State& s, const PlanState& plan, const TaskPlace& at) {
  const Task& task = at.job->tasks[at.index];
  const auto& partition = plan.plan.partitions[at.index];
  if (!may_have_more(plan.plan, partition)) return false;
  if (task.state == Task::State::idle) {
    return task.not_before <= s.now.steady && is_ready(plan, *at.job, at.index);
  }
  const Attempt* attempt = movable_attempt(s, at);
  if (attempt == nullptr) return false;
  const Worker& worker = s.workers.at(attempt->worker);
  return !is_soon_done(s, plan, at.index, worker) &&
         worker.credits.backlog_ms(s.now.steady, key_of(*at.job, partition)) > 0;
}

// Workers of one machine share its cores.
bool has_free_cores(const State& s, const Worker& worker) {
  if (!worker.pace || worker.pace->machine.empty() || worker.pace->machine_cores == 0) return true;
  double busy = 0;
  for (const auto& [id, other] : s.workers) {
    const bool is_beside =
        other.online && other.pace && other.pace->machine == worker.pace->machine;
    if (is_beside && !other.credits.empty()) busy += std::max(other.pace->cores, 0.0);
  }
  return busy < worker.pace->machine_cores;
}

// Whether all that were asked for are there, and somebody else could help.
bool may_have_another(State& s, const PlanState& plan, const partition::Partition& partition,
                      const Crowd& crowd) {
  const auto routes = plan.routes.find(partition.name);
  if (routes == plan.routes.end()) return false;
  const bool all_there =
      std::all_of(routes->second.begin(), routes->second.end(), [&](const protocol::Route& route) {
        const Worker* worker = s.find_worker(route.worker);
        return worker != nullptr && has_loaded(*worker, plan.id, partition.name);
      });
  if (!all_there || static_cast<std::int64_t>(routes->second.size()) <= crowd.wanted) return false;
  return std::any_of(s.workers.begin(), s.workers.end(), [&](const auto& entry) {
    const auto& [id, worker] = entry;
    return worker.online && worker.credits.empty() && !worker.draining && !is_quarantined(s, id) &&
           may_run(worker, partition) && has_free_cores(s, worker) &&
           route_to(plan, partition.name, id) == nullptr;
  });
}

void note_crowd(State& s, const PlanState& plan, const partition::Partition& partition) {
  Crowd& crowd = s.crowds[{plan.id, partition.name}];
  if (!crowd.since || s.now.steady - crowd.last > kPause) crowd.since = s.now.steady;
  crowd.last = s.now.steady;
  crowd.until = s.now.steady + (crowd.wanted == 0 ? kPause : kHelpStays);
  if (s.now.steady - *crowd.since < Milliseconds(s.config.help_after_ms)) return;
  if (!may_have_another(s, plan, partition, crowd)) return;
  ++crowd.wanted;
  crowd.until = s.now.steady + kHelpStays;
  crowd.since.reset();
  s.snapshot_due = true;
  s.log(Log::Level::info, "partition.crowded",
        {{"model", plan.model.text},
         {"partition", partition.name.text},
         {"more_workers", std::to_string(crowd.wanted)}});
}

}  // namespace

void request_backup_worker(State& s, const protocol::TaskKey& task) {
  Crowd& crowd = s.crowds[{task.plan, task.partition}];
  s.snapshot_due = s.snapshot_due || crowd.wanted == 0;
  crowd.wanted = std::max(crowd.wanted, 1);
  crowd.until = std::max(crowd.until, s.now.steady + kBackupStays);
}

void keep_extra_workers(State& s, const protocol::TaskKey& task) {
  const auto crowd = s.crowds.find({task.plan, task.partition});
  if (crowd != s.crowds.end() && crowd->second.wanted > 0) request_backup_worker(s, task);
}

void note_crowds(State& s) {
  if (!s.connected) return;
  for (auto& [place, job] : s.jobs) {
    const PlanState* plan = s.find_plan(job.summary.plan);
    if (plan == nullptr || job.summary.state != JobState::running) continue;
    for (std::size_t i = 0; i < job.tasks.size(); ++i) {
      if (s.config.help_after_ms == 0) break;
      if (waits(s, *plan, {&job, i})) note_crowd(s, *plan, plan->plan.partitions[i]);
    }
  }
  // Fused camera frames wait before they start, so they have no task yet.
  for (const auto& [line, frame] : s.newest) {
    const auto* model = s.find_model(line.first);
    const PlanState* plan = model == nullptr ? nullptr : s.find_plan(model->plan);
    if (s.config.help_after_ms > 0 && plan != nullptr &&
        should_fuse(s, *plan, *s.unfinished.at(frame)) &&
        may_have_more(plan->plan, plan->plan.partitions.back())) {
      note_crowd(s, *plan, plan->plan.partitions.back());
    }
  }
  const auto over = std::erase_if(s.crowds, [&](const auto& entry) {
    const auto& [which, crowd] = entry;
    return s.find_plan(which.first) == nullptr || s.now.steady > crowd.until;
  });
  s.snapshot_due = s.snapshot_due || over > 0;
}

}  // namespace hyps::hub
