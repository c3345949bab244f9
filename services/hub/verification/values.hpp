// Votes of different arithmetics: their feature maps are shown to the voter.
#pragma once

#include "services/hub/state/state.hpp"

namespace hyps::hub {

// What a verdict asks for is sent here, and on to the voter.
void show_values(State& s, Ballot& ballot, const protocol::Verdict& verdict);
// The result is stored: the voter is shown it, if it has asked for it.
void show_taken(State& s, const protocol::TaskKey& key, const Ballot& ballot);
// The outputs of a replica, if its values are needed. False: they are not.
bool show_to_voter(State& s, const WorkerId& worker, const bus::Arrival& arrival);

}  // namespace hyps::hub
