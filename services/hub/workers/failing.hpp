// Finds the workers that cannot load their partitions (README.md, "Failing workers").
#pragma once

#include "services/hub/state/state.hpp"

namespace hyps::hub {

void update_failing_workers(State& s);

}  // namespace hyps::hub
