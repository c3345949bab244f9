#include "services/hub/tasks/objections.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "services/hub/files/rot.hpp"
#include "services/hub/jobs/jobs.hpp"
#include "services/hub/tasks/fusion.hpp"
#include "services/hub/tasks/room.hpp"
#include "services/hub/tasks/suspects.hpp"
#include "services/hub/votes/owed_votes.hpp"
#include "services/hub/workers/reputations.hpp"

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
      return "runs hyps 0.1.0, which cannot compute it";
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

Objection objection_to_partition(State& s, const PlanState& plan,
                                 const partition::Partition& partition, const WorkerId& id, As as) {
  const Worker* worker = s.find_worker(id);
  if (worker == nullptr || !worker->online) return Objection::offline;
  if (!worker->assigned) return Objection::unassigned;
  if (!may_see(worker->info, partition)) return Objection::zone;
  if (!knows_how(*worker, partition)) return Objection::release;
  if (!may_run(*worker, partition)) return Objection::memory;
  if (lacks_bundle(s, id, plan, partition.name)) return Objection::lacks_files;
  if (as == As::alone && is_quarantined(s, id)) return Objection::quarantined;
  return Objection::none;
}

Objection objection_to_task(State& s, const PlanState& plan, const Job& job, std::size_t index,
                            const WorkerId& id, As as) {
  const auto& partition = plan.plan.partitions[index];
  const Objection to_any = objection_to_partition(s, plan, partition, id, as);
  if (to_any != Objection::none) return to_any;
  const Worker& worker = *s.find_worker(id);
  const auto owed = static_cast<std::int64_t>(worker.late.size());
  if (as == As::replica && owed >= s.config.worker_credits) return Objection::owes_votes;
  if (owed_votes_on_inputs(s, job.summary.id, plan, partition, id) == OwedVotes::needed) {
    return Objection::would_see;
  }
  if (!may_be_given(s, worker, key_of(job, partition))) return Objection::suspect;
  return has_credit(s, worker, job, index) ? Objection::none : Objection::busy;
}

bool has_workers(State& s, const PlanState& plan, const partition::Partition& partition) {
  const auto routes = plan.routes.find(partition.name);
  if (routes == plan.routes.end()) return false;
  const auto there = std::count_if(
      routes->second.begin(), routes->second.end(), [&](const protocol::Route& route) {
        return objection_to_partition(s, plan, partition, route.worker, As::alone) ==
               Objection::none;
      });
  return there >= (partition.replication.votes() ? partition.replication.quorum : 1);
}

namespace {

void add_hindrances(State& s, const PlanState& plan, const Job& job, std::size_t index,
                    std::vector<std::string>& found) {
  const auto& partition = plan.plan.partitions[index];
  const std::string& name = partition.name.text;
  if (job.tasks[index].not_before > s.now.steady) {
    found.push_back(fmt::format("{}: the task failed and will be retried soon", name));
  }
  const auto routes = plan.routes.find(partition.name);
  if (routes == plan.routes.end() || routes->second.empty()) {
    found.push_back(fmt::format("{}: no worker is assigned", name));
    return;
  }
  const As as = partition.replication.votes() ? As::replica : As::alone;
  for (const protocol::Route& route : routes->second) {
    const Objection objection = objection_to_task(s, plan, job, index, route.worker, as);
    found.push_back(fmt::format("{}: {} {}", name, route.worker.text, to_string(objection)));
  }
  if (as == As::replica) {
    found.push_back(fmt::format("{}: {} replicas must agree", name, partition.replication.quorum));
  }
}

}  // namespace

std::vector<std::string> hindrances(State& s, const Job& job) {
  const PlanState* plan = s.find_plan(job.summary.plan);
  if (job.summary.state == JobState::waiting) {
    const protocol::ModelRecord* model = s.find_model(job.summary.model);
    const bool has_plan = model != nullptr && s.find_plan(model->plan) != nullptr;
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
