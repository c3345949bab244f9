// Finds the workers that cannot load their partitions (README.md, "Failing workers").
#pragma once

#include "services/hub/tasks/attempts.hpp"
#include "services/hub/verification/reputations.hpp"

namespace hyps::hub {

void update_failing_workers(State& s);

// Handles a report that says that one of the worker's loaded weights has changed.
void on_weight_fault(State& s, Attempts& attempts, Reputations& reputations, const WorkerId& id,
                     const protocol::Heartbeat& report);

}  // namespace hyps::hub
