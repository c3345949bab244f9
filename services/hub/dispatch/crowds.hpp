// Crowds: tasks that wait for the workers of their partition while others have nothing to do. The
// manager is asked for one more worker of it, and for another one if that does not do.
#pragma once

#include "services/hub/state/state.hpp"

namespace hyps::hub {

// On tick. What has not been crowded for ten minutes needs its further workers no more.
void note_crowds(State& s);

}  // namespace hyps::hub
