// Chooses the replicas that vote on a task (verification/README.md, "Who votes").
#pragma once

#include <set>
#include <vector>

#include "services/hub/state/state.hpp"

namespace hyps::hub {

// The partition's replication, in the mode `all` if its model was deployed so.
partition::Replication replication_of(const State& s, const PlanState& plan,
                                      const partition::Partition& partition);
// The plan's partitions that this worker holds only in reserve.
std::set<PartitionName> reserves_on(const State& s, const PlanState& plan, const Worker& worker);

// Whether only workers with equal numerics fingerprints can vote on the task.
bool needs_like_voters(const State& s, const Task& task);
// The replicas that open a ballot. There are none if they are too few, or if one has no credit yet.
std::vector<protocol::Route> first_voters(const State& s, const Task& task);
// The replicas that should join the task's ballot now, whether or not they have a credit.
std::vector<protocol::Route> further_voters(const State& s, const Task& task, const Ballot& ballot);
// Whether the replica has taken far longer than expected, and than another that has voted.
bool is_late(const State& s, const Task& task, const Ballot& ballot, const Attempt& replica);

}  // namespace hyps::hub
