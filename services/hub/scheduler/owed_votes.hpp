// Who sees a result may repeat it: a worker that owes a vote on a task's inputs is not asked about
// it.
#pragma once

#include "services/hub/state/state.hpp"

namespace hyps::hub {

enum class OwedVotes { none, late, needed };
// What this worker owes on inputs of the partition; a late one does not matter any more.
OwedVotes owed_votes_on_inputs(const State& s, const JobId& job, const PlanState& plan,
                               const partition::Partition& partition, const WorkerId& worker);
// The tasks of those votes.
std::vector<protocol::TaskKey> tasks_of_owed_votes(const State& s, const JobId& job,
                                                   const PlanState& plan,
                                                   const partition::Partition& partition,
                                                   const WorkerId& worker);

}  // namespace hyps::hub
