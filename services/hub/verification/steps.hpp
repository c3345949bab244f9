// Decides whether ingest, joins and report are voted on (README.md, "Steps").
#pragma once

#include "services/hub/state/state.hpp"

namespace hyps::hub {

// Call it when routes or workers have changed.
void replicate_steps(State& s);
// Names the partitions of a voted plan that one worker computes alone, and what to do about it.
std::vector<std::string> unvoted_step_warnings(const PlanState& plan);

}  // namespace hyps::hub
