// Measures each model's rate under load, and finds what limits it (README.md, "The measured rate").
#pragma once

#include "common/api/replies/replies.hpp"
#include "services/hub/state/state.hpp"

namespace hyps::hub {

// Call it on every tick. `has_backlog` says that messages wait for the hub's thread.
void measure_throughput(State& s, bool has_backlog);
// It is empty until the plan has had a backlog for some seconds.
std::optional<reply::Measured> measured_throughput(const State& s, const PlanState& plan);

}  // namespace hyps::hub
