#include "services/hub/scheduler/objections.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "services/hub/scheduler/fusion.hpp"
#include "services/hub/scheduler/owed_votes.hpp"
#include "services/hub/scheduler/room.hpp"

namespace hyps::hub {

const char* to_string(Objection objection) {
  switch (objection) {
    case Objection::offline:
      return "is offline";
    case Objection::unassigned:
      return "has not received its assignment yet";
    case Objection::zone:
      return "is outside the safe zone";
    case Objection::release:
      return "runs an earlier release, which cannot compute it";
    case Objection::memory:
      return "has too little memory for it";
    case Objection::lacks_files:
      return "needs a file that is damaged in the store";
    case Objection::quarantined:
      return "is in quarantine";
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
  const auto at = s.jobs.find_task(key);
  if (!at || !at->is_running() || !is_ready(at->plan(), *at->job, at->index)) return false;
  const As as = at->partition().replication.votes() ? As::replica : As::alone;
  return route_to(at->plan(), key.partition, worker) != nullptr &&
         objection_to_partition(s, at->plan(), at->partition(), worker, as) == Objection::none &&
         has_workers(s, at->plan(), at->partition());
}

// A suspect gets a worker for itself alone; a worker that one waits for is given nothing else.
bool may_be_given(const State& s, const Worker& worker, const protocol::TaskKey& key) {
  if (s.suspects.contains(key)) return worker.credits.size() == worker.credits.parked();
  return std::none_of(s.suspects.begin(), s.suspects.end(), [&](const auto& suspect) {
    return worker.credits.contains(suspect.first) || waits_for(s, suspect.first, worker.info.id);
  });
}

}  // namespace

Objection objection_to_partition(const State& s, const PlanState& plan,
                                 const partition::Partition& partition, const WorkerId& id, As as) {
  const Worker* worker = s.workers.find(id);
  if (worker == nullptr || !worker->online) return Objection::offline;
  if (!worker->assigned) return Objection::unassigned;
  if (!may_see(worker->info, partition)) return Objection::zone;
  if (!knows_how(*worker, partition)) return Objection::release;
  if (!may_run(*worker, partition)) return Objection::memory;
  if (lacks_bundle(*worker, plan, partition.name)) return Objection::lacks_files;
  if (as == As::alone && s.workers.is_quarantined(id)) return Objection::quarantined;
  return Objection::none;
}

Objection objection_to_task(const State& s, const PlanState& plan, const Job& job,
                            std::size_t index, const WorkerId& id, As as) {
  const auto& partition = plan.plan.partitions[index];
  const Objection to_any = objection_to_partition(s, plan, partition, id, as);
  if (to_any != Objection::none) return to_any;
  const Worker& worker = *s.workers.find(id);
  const auto owed = static_cast<std::int64_t>(worker.late.size());
  if (as == As::replica && owed >= s.config.worker_credits) return Objection::owes_votes;
  if (owed_votes_on_inputs(s, job.summary.id, plan, partition, id) == OwedVotes::needed) {
    return Objection::would_see;
  }
  if (!may_be_given(s, worker, key_of(job, partition))) return Objection::suspect;
  return has_credit(s, worker, job, index) ? Objection::none : Objection::busy;
}

bool has_workers(const State& s, const PlanState& plan, const partition::Partition& partition) {
  const auto there = std::ranges::count_if(plan.routes_of(partition.name), [&](const auto& route) {
    return objection_to_partition(s, plan, partition, route.worker, As::alone) == Objection::none;
  });
  return there >= (partition.replication.votes() ? partition.replication.quorum : 1);
}

namespace {

void add_hindrances(const State& s, const PlanState& plan, const Job& job, std::size_t index,
                    std::vector<std::string>& found) {
  const auto& partition = plan.plan.partitions[index];
  const std::string& name = partition.name.text;
  if (!job.tasks[index].is_due(s.now.steady)) {
    found.push_back(fmt::format("{}: the task failed and will be retried soon", name));
  }
  const auto& routes = plan.routes_of(partition.name);
  if (routes.empty()) {
    found.push_back(fmt::format("{}: no worker is assigned", name));
    return;
  }
  const As as = partition.replication.votes() ? As::replica : As::alone;
  for (const protocol::Route& route : routes) {
    const Objection objection = objection_to_task(s, plan, job, index, route.worker, as);
    found.push_back(fmt::format("{}: {} {}", name, route.worker.text, to_string(objection)));
  }
  if (as == As::replica) {
    found.push_back(fmt::format("{}: {} replicas must agree", name, partition.replication.quorum));
  }
}

}  // namespace

std::vector<std::string> hindrances(const State& s, const Job& job) {
  const PlanState* plan = job.plan;
  if (job.summary.state == JobState::waiting) {
    const protocol::ModelRecord* model = s.models.find(job.summary.model);
    const bool has_plan = model != nullptr && s.plans.find(model->plan) != nullptr;
    return {has_plan ? "earlier jobs of the same model" : "a plan for its model"};
  }
  std::vector<std::string> found;
  if (job.summary.state != JobState::running || plan == nullptr) return found;
  for (std::size_t i = 0; i < job.tasks.size(); ++i) {
    if (is_ready(*plan, job, i)) add_hindrances(s, *plan, job, i, found);
  }
  return found;
}

}  // namespace hyps::hub
