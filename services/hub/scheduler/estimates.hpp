// Applies a plan's cost model to the workers and jobs of the hub.
#pragma once

#include "services/hub/state/state.hpp"

namespace hyps::hub {

double compute_ms(const State& s, const PlanState& plan, std::size_t index, const Worker& worker);
// The time to send the inputs that the worker has not computed itself.
double transfer_ms(const PlanState& plan, const Job& job, std::size_t index, const Worker& worker);
// Whether the attempt has run for `minimum`, and for `factor` times as long as expected.
bool is_overdue(const State& s, const PlanState& plan, std::size_t index, const Attempt& attempt,
                double factor, Milliseconds minimum);

}  // namespace hyps::hub
