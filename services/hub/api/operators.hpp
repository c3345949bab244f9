// Decides who is an operator. The broker lets gateways and managers send commands too.
#pragma once

#include "services/hub/state/state.hpp"

namespace hyps::hub {

// Fails if the sender is no operator.
Status check_operator(const State& s, const FromPeer& from);

// Fails if only an operator may send this query, and its sender is none.
Status check_permission(const State& s, const FromPeer& from, const protocol::Query& query);

}  // namespace hyps::hub
