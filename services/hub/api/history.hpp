// Lets a subscriber fetch the results that it missed (docs/API.md, "Missed results").
#pragma once

#include "common/cluster/messaging/inbox.hpp"
#include "services/hub/api/queries.hpp"
#include "services/hub/state/state.hpp"

namespace hyps::hub {

// Replies with one page of stored results, oldest first. Errors: not_found, invalid.
void read_history(const State& s, Io& io, const bus::HistoryRequest& request, const Replier& reply);

}  // namespace hyps::hub
