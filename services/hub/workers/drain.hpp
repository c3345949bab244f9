// Workers that are to be updated or switched off: their partitions move before.
#pragma once

#include "services/hub/state/state.hpp"

namespace hyps::hub {

void on_drain(State& s, const Peer& peer, const protocol::Drain& drain);
protocol::Draining draining(const State& s);

}  // namespace hyps::hub
