// What managers are told of the cluster, and what of it nobody needs any more.
#pragma once

#include "services/hub/state/state.hpp"

namespace hyps::hub {

// To all managers, when something has changed and the last one is not too fresh.
void send_snapshots(State& s);
// Plans that neither a model nor a job needs are forgotten, with their files.
void collect_plans(State& s);

void on_manager_hello(State& s, const Peer& manager, const protocol::ServiceHello& hello);
void on_manager_offline(State& s, const Peer& manager);

}  // namespace hyps::hub
