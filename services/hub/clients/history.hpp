// Lets a subscriber fetch the results that it missed (docs/API.md, "Missed results").
#pragma once

#include "common/bus/inbox.hpp"
#include "services/hub/clients/queries.hpp"

namespace hyps::hub {

// Replies with one page of stored results, oldest first. Errors: not_found, invalid.
void read_history(State& s, const bus::HistoryRequest& request, const Replier& reply);

}  // namespace hyps::hub
