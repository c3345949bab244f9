#include "services/hub/dispatch/crowds.hpp"

#include <algorithm>

#include "services/hub/dispatch/dispatcher.hpp"
#include "services/hub/scheduler/assignment.hpp"
#include "services/hub/scheduler/capacity.hpp"

namespace hyps::hub {

namespace {

bool may_have_more(const PlanState& plan, const partition::Partition& partition) {
  return plan.policy.scales_out && partition.worker.text.empty() &&
         partition.replication.replicas <= 1 && partition.kind != partition::Kind::report;
}

bool waits(const State& s, const Task& task) {
  if (!may_have_more(task.plan(), task.partition()) || stage_to_follow(task) != nullptr ||
      task.job().pinned(task.key().partition) != nullptr)
    return false;
  if (task.is_waiting()) return task.is_due(s.now.steady) && task.is_ready();
  const Attempt* attempt = movable_attempt(s, task);
  if (attempt == nullptr) return false;
  const Worker& worker = s.workers.at(attempt->worker);
  return !is_short(s, task, worker) && worker.credits.backlog_ms(s.now.steady, task.key()) > 0;
}

// Whether all that were asked for are there, and somebody else could help.
bool may_have_another(const State& s, const PlanState& plan, const partition::Partition& partition,
                      const Crowd& crowd) {
  const auto routes = plan.routes.find(partition.name);
  if (routes == plan.routes.end()) return false;
  const bool all_there =
      std::all_of(routes->second.begin(), routes->second.end(), [&](const protocol::Route& route) {
        const Worker* worker = s.workers.find(route.worker);
        return worker != nullptr && has_loaded(*worker, plan.id, partition.name);
      });
  if (!all_there || static_cast<std::int64_t>(routes->second.size()) <= crowd.wanted) return false;
  return std::any_of(s.workers.begin(), s.workers.end(), [&](const auto& entry) {
    const auto& [id, worker] = entry;
    return worker.online && abilities_of(worker).holds_partitions && worker.credits.empty() &&
           !worker.draining && !s.workers.is_quarantined(id) && may_run(worker, partition) &&
           s.workers.spare_cores(worker, /*only_busy=*/true) > 0 &&
           route_to(plan, partition.name, id) == nullptr;
  });
}

// Its helpers would delay the loading of the next plan, and be gone soon afterwards.
bool is_being_replaced(const State& s, const PlanState& plan) {
  const auto* next = s.models.find(Place::successor, plan.model);
  return next != nullptr && !next->plan.empty() && next->problem.empty();
}

void note_crowd(State& s, const PlanState& plan, const partition::Partition& partition) {
  const PartitionKey key{plan.id, partition.name};
  if (s.crowds.note_backlog(key, s.now.steady) < Milliseconds(s.config.help_after_ms)) return;
  if (is_being_replaced(s, plan) || !may_have_another(s, plan, partition, s.crowds.at(key))) return;
  const int wanted = s.crowds.add_worker(key, s.now.steady);
  s.due.snapshot = true;
  s.io.log(Log::Level::info, "partition.crowded",
           {{"model", plan.model.text},
            {"partition", partition.name.text},
            {"more_workers", std::to_string(wanted)}});
}

}  // namespace

void note_crowds(State& s) {
  if (!s.io.is_connected()) return;
  for (const auto& [place, job] : s.jobs.active()) {
    if (!job.is(JobState::running) || s.config.help_after_ms == 0) continue;
    for (const Task& task : job.tasks()) {
      if (waits(s, task)) note_crowd(s, task.plan(), task.plan().plan.partitions[task.index()]);
    }
  }
  // Fused camera frames wait before they start, so they have no task yet.
  std::set<ModelName> with_frames;
  for (const auto& [line, frame] : s.jobs.newest()) {
    if (!s.jobs.find(frame)->summary().keeps_outputs) with_frames.insert(line.first);
  }
  for (const auto& [model, offers] : s.offers) {
    if (offers.offers() > 0) with_frames.insert(model);
  }
  for (const ModelName& name : with_frames) {
    const auto* model = s.models.find(name);
    const PlanState* plan = model == nullptr ? nullptr : s.plans.find(model->plan);
    if (s.config.help_after_ms > 0 && plan != nullptr && can_fuse(s, *plan) &&
        may_have_more(*plan, plan->plan.partitions.back())) {
      note_crowd(s, *plan, plan->plan.partitions.back());
    }
  }
  const bool is_over = s.crowds.remove_if([&](const PartitionKey& which, const Crowd& crowd) {
    return s.plans.find(which.first) == nullptr || s.now.steady > crowd.until;
  });
  s.due.snapshot = s.due.snapshot || is_over;
}

}  // namespace hyps::hub
