// What ends a ballot, or a replica's part in it.
#pragma once

#include "services/hub/tasks/recovery.hpp"

namespace hyps::hub {

// It will not vote (any more). The vote begins anew when too few are left.
void lose_copy(State& s, const protocol::TaskKey& key, const WorkerId& worker,
               const std::string& why, TakeBack how = TakeBack::lost);
void lose_moved_copies(State& s, const PlanState& plan);

void expire_ballots(State& s);
// This vote gives no result: the task is idle again.
void end_vote(State& s, const TaskPlace& at, const std::string& why, TakeBack how);
// Whoever has voted is done, once there is a verdict and the result is stored or not needed.
void settle_ballot(State& s, const protocol::TaskKey& key);
void end_doubts(State& s, const protocol::TaskKey& key);  // nothing can settle them any more

// Sends replicas what they have not answered (again).
void resend_copy(State& s, const protocol::TaskKey& key, const WorkerId& worker);

void send_ballot(State& s, const protocol::TaskKey& key);

}  // namespace hyps::hub
