// Jobs that nobody wants answered any more.
#pragma once

#include "services/hub/state/state.hpp"

namespace hyps::hub {

void on_cancel(State& s, const Peer& peer, const protocol::Cancel& cancel);

}  // namespace hyps::hub
