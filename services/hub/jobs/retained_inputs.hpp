// A bridge publishes a retained image again whenever it reconnects. To ignore the repetition, the
// hub remembers the digest of each source's latest retained image.
#pragma once

#include "common/messaging/inbox.hpp"
#include "services/hub/state/state.hpp"

namespace hyps::hub {

bool is_repeated_retained(const State& s, const bus::UserInput& input);
void remember_retained(State& s, const bus::UserInput& input, bool is_durable);

}  // namespace hyps::hub
