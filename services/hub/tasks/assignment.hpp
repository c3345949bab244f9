// Assigns a task to a worker.
#pragma once

#include "services/hub/state/state.hpp"

namespace hyps::hub {

// Takes a credit of the worker and notes the start in the job's timeline. The caller adds the
// attempt to its task or ballot, and sends its request. `taken_from` names a worker that had it.
Attempt begin_attempt(State& s, const TaskPlace& at, const protocol::Route& route,
                      const WorkerId& taken_from = {});

}  // namespace hyps::hub
