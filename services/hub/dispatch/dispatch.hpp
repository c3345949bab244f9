// Which partition of which job goes to which worker now.
#pragma once

#include "services/hub/state/state.hpp"

namespace hyps::hub {

// Starts waiting jobs while their model has a plan and room, then gives every partition whose
// inputs are stored, and whose outputs are not, to the worker its route names, as far as credits
// go. Oldest job first.
void schedule(State& s);

// Gives it to this worker, besides those that have it already. `taken_from`: who had it until now.
void dispatch(State& s, const TaskPlace& at, const protocol::Route& route,
              const WorkerId& taken_from = {});

}  // namespace hyps::hub
