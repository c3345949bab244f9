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
      return "has not been told its work yet";
    case Objection::zone:
      return "is outside the safe zone";
    case Objection::release:
      return "runs hyps 0.1.0, which cannot compute it";
    case Objection::memory:
      return "has too little memory for it";
    case Objection::lacks_files:
      return "lacks a file of it that is damaged in the store";
    case Objection::quarantined:
      return "is in quarantine";
    case Objection::owes_votes:
      return "owes too many votes";
    case Objection::would_see:
      return "has still to vote on what it would be shown";
    case Objection::suspect:
      return "shall compute nothing beside a task that workers were lost with";
    case Objection::busy:
      return "has as much to do as it can hold";
    case Objection::none:
      break;
  }
  return "could have it";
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
    found.push_back(fmt::format("{}: it has failed, and is tried again soon", name));
  }
  const auto routes = plan.routes.find(partition.name);
  if (routes == plan.routes.end() || routes->second.empty()) {
    found.push_back(fmt::format("{}: no worker has it", name));
    return;
  }
  const As as = partition.replication.votes() ? As::replica : As::alone;
  for (const protocol::Route& route : routes->second) {
    const Objection objection = objection_to_task(s, plan, job, index, route.worker, as);
    found.push_back(fmt::format("{}: {} {}", name, route.worker.text, to_string(objection)));
  }
  if (as == As::replica) {
    found.push_back(fmt::format("{}: {} of them must agree", name, partition.replication.quorum));
  }
}

}  // namespace

std::vector<std::string> hindrances(State& s, const Job& job) {
  const PlanState* plan = s.find_plan(job.summary.plan);
  if (job.summary.state == JobState::waiting) {
    const protocol::ModelRecord* model = s.find_model(job.summary.model);
    const bool has_plan = model != nullptr && s.find_plan(model->plan) != nullptr;
    return {has_plan ? "jobs of the model that came before it" : "a plan for its model"};
  }
  std::vector<std::string> found;
  if (job.summary.state != JobState::running || plan == nullptr) return found;
  for (std::size_t i = 0; i < job.tasks.size(); ++i) {
    if (is_ready(*plan, job, i)) add_hindrances(s, *plan, job, i, found);
  }
  return found;
}

}  // namespace hyps::hub
