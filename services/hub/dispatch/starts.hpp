// Decides when waiting jobs start, and when gateways may send the frames that they offer.
#pragma once

#include "services/hub/state/state.hpp"

namespace hyps::hub {

void start_jobs(State& s);

void on_offer(State& s, const Peer& gateway, const protocol::FrameOffer& offer);

// Expires offers and samples the load, on every tick.
void update_frame_load(State& s, bool has_backlog);

}  // namespace hyps::hub
