// What is always true of the core's state between two events (README.md, "Invariants").
#pragma once

#include <string>

#include "services/hub/state/state.hpp"

namespace hyps::hub {

// Checks the jobs that are running or closing, with their credits and ballots. Its cost does not
// grow with the queues. It throws InvariantViolation.
void check_invariants(const State& s);

// Also checks the queues and the finished jobs, for tests and debug builds. It returns the first
// violation, or an empty string.
std::string broken_invariant(const State& s);

}  // namespace hyps::hub
