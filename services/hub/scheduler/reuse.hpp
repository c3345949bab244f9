// Whether a tile reuses its neighbours' overlaps, waits for them or computes them (README.md,
// "Reuse of overlaps").
#pragma once

#include "services/hub/state/state.hpp"

namespace hyps::hub {

enum class Reuse { no, yes, wait };

// `worker` would get the task.
Reuse choose_reuse(const State& s, const Job& job, std::size_t index, const Worker& worker);

}  // namespace hyps::hub
