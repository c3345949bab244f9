// Checks the ports of a control node's services before they start.
#pragma once

#include "common/base/result.hpp"

namespace hyps::cli {

// Fails if another program has one of them. It only warns of the port for WebSockets, because the
// broker starts without that.
Status check_own_ports(bool becomes_secure, bool serves_joins);

}  // namespace hyps::cli
