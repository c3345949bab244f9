// Publishes a camera's results in the order of its frames, although workers finish in any order.
#pragma once

#include <functional>

#include "services/hub/state/state.hpp"

namespace hyps::hub {

// A result takes two steps: it is written, and then published. This calls `commit`, the next step,
// once all older frames of its camera have taken it. Other jobs are committed immediately.
void commit_in_order(State& s, Job& job, std::function<void()> commit);
// Called at the end of each round. Supersedes older frames that are not worth waiting for.
void release_held_results(State& s);
// Called at startup, because a newer result may have reached the disk while an older one did not.
void supersede_overtaken_frames(State& s);

}  // namespace hyps::hub
