// Ports of this machine.
#pragma once

#include "common/base/result.hpp"

namespace hyps {

// Reserves `count` consecutive ports of the loopback until this process ends, and returns the
// first. No other process is given them, but a server that sets SO_REUSEADDR can listen on them.
// They are below the range of outgoing connections.
Result<int> free_port(int count = 1);

}  // namespace hyps
