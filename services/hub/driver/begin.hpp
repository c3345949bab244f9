// The core's state from what the store had.
#pragma once

#include "services/hub/driver/core.hpp"

namespace hyps::hub {

void begin(JobPath& path, Restored restored);
// At the first connection: which jobs go on, and from where.
void tell_resumed(JobPath& path);

}  // namespace hyps::hub
