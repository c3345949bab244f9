#include "services/hub/scheduler/objections.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "services/hub/scheduler/capacity.hpp"

namespace hyps::hub {

const char* to_string(Objection objection) {
  switch (objection) {
    case Objection::offline:
      return "is offline";
    case Objection::unassigned:
      return "has not received its assignment yet";
    case Objection::zone:
      return "is outside the safe zone";
    case Objection::nested:
      return "is a nested cluster, which cannot compute it";
    case Objection::memory:
      return "has too little memory for it";
    case Objection::lacks_files:
      return "needs a file that is damaged in the store";
    case Objection::quarantined:
      return "is in quarantine";
    case Objection::set_aside:
      return "is an accelerator that cannot take it";
    case Objection::tried:
      return "has failed at this image";
    case Objection::owes_votes:
      return "has too many pending votes";
    case Objection::would_see:
      return "must first vote on this task's input";
    case Objection::suspect:
      return "is held back to isolate a possible poison task";
    case Objection::busy:
      return "is at full capacity";
    case Objection::none:
      break;
  }
  return "is available";
}

namespace {

// Whether the suspect could begin now, if this worker had nothing else.
bool waits_for(const State& s, const protocol::TaskKey& key, const WorkerId& worker) {
  const Task* task = s.jobs.find_task(key);
  if (task == nullptr || !task->is_ready()) return false;
  const As as = task->is_replicated() ? As::replica : As::alone;
  return task->route_to(worker) != nullptr &&
         objection_to_partition(s, task->plan(), task->partition(), worker, as) ==
             Objection::none &&
         has_workers(s, task->plan(), task->partition());
}

// A suspect gets a worker for itself alone; a worker that one waits for is given nothing else.
bool may_be_given(const State& s, const Worker& worker, const protocol::TaskKey& key) {
  if (s.suspects.contains(key)) return worker.credits.size() == worker.credits.parked();
  return std::none_of(s.suspects.begin(), s.suspects.end(), [&](const auto& suspect) {
    return worker.credits.contains(suspect.first) || waits_for(s, suspect.first, worker.info.id);
  });
}

}  // namespace

bool is_avoided(const Task& task, const Worker& worker) {
  const Job::Detour* detour = task.job().detour();
  if (detour == nullptr) return false;
  const WorkerId* avoided = lookup(detour->avoided, task.key().partition);
  return (avoided != nullptr && *avoided == worker.info.id) ||
         (!may_decode(*detour, worker) &&
          has_tensor(task.partition().inputs, partition::kImageTensor));
}

bool may_decode(const Job::Detour& detour, const Worker& worker) {
  return detour.memory_bytes == 0 || worker.info.memory_bytes > detour.memory_bytes;
}

Objection objection_to_partition(const State& s, const PlanState& plan,
                                 const partition::Partition& partition, const WorkerId& id, As as) {
  const Worker* worker = s.workers.find(id);
  if (worker == nullptr || !worker->online) return Objection::offline;
  if (!worker->assigned) return Objection::unassigned;
  const planning::Obstacle obstacle = obstacle_to(*worker, partition);
  if (obstacle == planning::Obstacle::zone) return Objection::zone;
  if (is_accelerator(*worker)) {
    const Accelerator* accelerator = lookup(s.accelerators, id);
    return accelerator != nullptr && accelerator->is_serving() ? Objection::none
                                                               : Objection::set_aside;
  }
  if (obstacle == planning::Obstacle::nested) return Objection::nested;
  if (obstacle == planning::Obstacle::memory) return Objection::memory;
  if (lacks_bundle(*worker, plan, partition.name)) return Objection::lacks_files;
  if (as == As::alone && s.workers.is_quarantined(id)) return Objection::quarantined;
  return Objection::none;
}

Objection objection_to_task(const State& s, const Task& task, const WorkerId& id, As as) {
  const Objection to_any = objection_to_partition(s, task.plan(), task.partition(), id, as);
  const bool is_tested =
      to_any == Objection::quarantined && task.job().pinned(task.key().partition) != nullptr;
  if (to_any != Objection::none && !is_tested) return to_any;
  const Worker& worker = *s.workers.find(id);
  if (!abilities_of(worker).is_exact && !task.job().may_use_accelerators())
    return Objection::set_aside;
  if (as == As::alone && is_avoided(task, worker)) return Objection::tried;
  const auto owed = static_cast<std::int64_t>(worker.late.size());
  if (as == As::replica && owed >= s.config.worker_credits) return Objection::owes_votes;
  for (const protocol::TaskKey& vote : owed_votes(s, task, id)) {
    if (s.ballots.is_undecided(vote)) return Objection::would_see;
  }
  if (!may_be_given(s, worker, task.key())) return Objection::suspect;
  return has_credit(s, task, worker) ? Objection::none : Objection::busy;
}

std::vector<protocol::TaskKey> owed_votes(const State& s, const Task& task,
                                          const WorkerId& worker) {
  std::vector<protocol::TaskKey> owed;
  if (s.ballots.empty()) return owed;
  for (const auto& input : task.partition().inputs) {
    const std::size_t* producer = lookup(task.plan().producer, input.name);
    if (producer == nullptr) continue;
    const protocol::TaskKey& key = task.job().task(*producer).key();
    const Attempt* replica = s.ballots.find_replica(key, worker);
    if (replica != nullptr && replica->is_awaited()) owed.push_back(key);
  }
  return owed;
}

bool can_be_replaced(const State& s, const WorkerId& worker,
                     const partition::Partition& partition) {
  return partition.worker.empty() &&
         std::ranges::any_of(s.workers.devices(), [&](const Worker& other) {
           return other.online && other.info.id != worker && !other.draining &&
                  !s.workers.is_quarantined(other.info.id) && may_run(other, partition);
         });
}

bool has_workers(const State& s, const PlanState& plan, const partition::Partition& partition) {
  const auto there = std::ranges::count_if(plan.routes_of(partition.name), [&](const auto& route) {
    return objection_to_partition(s, plan, partition, route.worker, As::alone) == Objection::none;
  });
  return there >= (partition.replication.votes() ? partition.replication.quorum : 1);
}

namespace {

void add_hindrances(const State& s, const Task& task, std::vector<std::string>& found) {
  const auto& partition = task.partition();
  const std::string& name = partition.name.text;
  if (!task.is_due(s.now.steady)) {
    found.push_back(fmt::format("{}: the task failed and will be retried soon", name));
  }
  if (task.tie().count > 0)
    found.push_back(fmt::format("{}: its replicas disagree, so another must vote", name));
  const auto& routes = task.routes();
  if (routes.empty()) {
    found.push_back(fmt::format("{}: no worker is assigned", name));
    return;
  }
  const As as = partition.replication.votes() ? As::replica : As::alone;
  for (const protocol::Route& route : routes) {
    const Objection objection = objection_to_task(s, task, route.worker, as);
    found.push_back(fmt::format("{}: {} {}", name, route.worker.text, to_string(objection)));
  }
  if (as == As::replica) {
    found.push_back(fmt::format("{}: {} replicas must agree", name, partition.replication.quorum));
  }
}

}  // namespace

std::vector<std::string> hindrances(const State& s, const Job& job) {
  if (job.is(JobState::waiting)) {
    const protocol::ModelRecord* model = s.models.find(job.model());
    const bool has_plan = model != nullptr && s.plans.find(model->plan) != nullptr;
    return {has_plan ? "earlier jobs of the same model" : "a plan for its model"};
  }
  std::vector<std::string> found;
  for (const Task& task : job.tasks()) {
    if (task.is_ready()) add_hindrances(s, task, found);
  }
  return found;
}

}  // namespace hyps::hub
