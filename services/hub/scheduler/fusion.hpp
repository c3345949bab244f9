// Whether a job runs as one fused task or partition by partition (README.md, "Fused tasks").
#pragma once

#include "services/hub/state/state.hpp"

namespace hyps::hub {

bool should_fuse(const State& s, const PlanState& plan, const Job& job);
// The same for a job whose raw outputs are not needed.
bool can_fuse(const State& s, const PlanState& plan);

// Whether the job needs this task, no worker has it, and its inputs are stored.
bool is_ready(const PlanState& plan, const Job& job, std::size_t index);

}  // namespace hyps::hub
