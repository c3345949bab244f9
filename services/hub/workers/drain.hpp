// Workers that are to be updated or switched off: their partitions move before.
#pragma once

#include "services/hub/state/state.hpp"

namespace hyps::hub {

void on_drain(State& s, const Peer& peer, const protocol::Drain& drain);
// Takes a worker that is offline off the list, together with its reputation.
void on_forget(State& s, const Peer& peer, const protocol::Query& query);

}  // namespace hyps::hub
