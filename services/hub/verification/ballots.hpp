// Replicated partitions: who computes, what they vote, whose outputs are taken.
#pragma once

#include "services/hub/state/state.hpp"

namespace hyps::hub {

// Gives an idle task of a partition that votes to its replicas, if enough of them are there and
// have room; or asks the next member of a verdict for the outputs.
void open_or_continue(State& s, const TaskPlace& at);
// False: this worker has no vote on this task.
bool on_vote(State& s, const WorkerId& worker, const protocol::TaskDone& done);
void on_verdict(State& s, const protocol::Verdict& verdict);
// `again`: nothing new, if it is known.
void on_voter_hello(State& s, const Peer& voter, bool again);
void on_voter_status(State& s, const Peer& voter, bool online);

// The member that was asked for its outputs sent others than it had announced.
void accuse(State& s, const protocol::TaskKey& key, const WorkerId& worker, const std::string& why);
void on_ballot_stored(State& s, const protocol::TaskKey& key);

}  // namespace hyps::hub
