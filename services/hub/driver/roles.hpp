// The roles of a hub's process: a single hub, or a control node that joins, follows or leads.
#pragma once

#include <atomic>

#include "services/hub/config.hpp"

namespace hyps::hub {

// Opens the store and changes between the roles until the process is stopped.
Status run_roles(const Config& config, const std::atomic<bool>& stopped);

}  // namespace hyps::hub
