// What a worker has already is not sent to it: inputs that several tasks of a job take there
// (slices of a layer all take the whole of its input), and what it has made itself.
#pragma once

#include <set>
#include <string>

#include "services/hub/state/state.hpp"

namespace hyps::hub {

// Inputs of a task, by tensor, that the worker has made, has for another task of the job, or is
// being sent for one; small ones apart, which travel with their order. A guess: they may be gone
// before the order arrives; then the worker says Lacking.
std::set<std::string> shared_inputs(const State& s, const Job& job, const PlanState& plan,
                                    std::size_t index, const WorkerId& worker);

// Whether a worker that makes so much keeps it, and can go on with it.
bool keeps_result(const State& s, const Worker& worker, std::uint64_t bytes);

}  // namespace hyps::hub
