#include "services/hub/scheduler/owed_votes.hpp"

// Who sees a result may repeat it: nobody is shown one before it has voted on it.

namespace hyps::hub {

std::vector<protocol::TaskKey> tasks_of_owed_votes(const State& s, const JobId& job,
                                                   const PlanState& plan,
                                                   const partition::Partition& partition,
                                                   const WorkerId& worker) {
  std::vector<protocol::TaskKey> owed;
  if (s.ballots.empty()) return owed;
  for (const auto& input : partition.inputs) {
    const auto producer = plan.producer.find(input.name);
    if (producer == plan.producer.end()) continue;
    const protocol::TaskKey key{job, plan.id, plan.plan.partitions[producer->second].name};
    const Attempt* copy = s.ballots.find_replica(key, worker);
    if (copy != nullptr && copy->is_awaited()) owed.push_back(key);
  }
  return owed;
}

OwedVotes owed_votes_on_inputs(const State& s, const JobId& job, const PlanState& plan,
                               const partition::Partition& partition, const WorkerId& worker) {
  OwedVotes owed = OwedVotes::none;
  for (const auto& key : tasks_of_owed_votes(s, job, plan, partition, worker)) {
    if (s.ballots.is_undecided(key)) return OwedVotes::needed;
    owed = OwedVotes::late;
  }
  return owed;
}

}  // namespace hyps::hub
