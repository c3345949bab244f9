// Frees what a job holds: the credits and memory of workers, ballots and checkpoints.
#pragma once

#include <string>
#include <vector>

#include "services/hub/state/state.hpp"

namespace hyps::hub {

// Ends the task's attempts, except on one worker. The others are told to forget the task.
void release_attempts(State& s, const TaskPlace& at, const WorkerId& except = {});
void release_replica(State& s, const protocol::TaskKey& key, const WorkerId& id, Attempt& replica);
// Removes a ballot whose replicas have been released.
void erase_ballot(State& s, const protocol::TaskKey& key);
// Nobody needs the result: the replicas forget the task.
void close_ballot(State& s, const protocol::TaskKey& key);
// The job needs nothing more: workers forget its tasks, credits come back.
void drop_tasks(State& s, Job& job);
// The job has ended: nobody will go on with what workers keep of its results.
void release_kept_results(State& s, const Job& job);

// With the marks of those partitions that were forwarded before a vote: neither must outlive the
// other. A full disk may put it off; what is stored again by then stays, and so does the mark of
// what is forwarded anew.
void delete_feature_maps(State& s, const JobId& id, std::vector<std::string> tensors,
                         std::vector<protocol::TaskKey> marked = {});

}  // namespace hyps::hub
