// Invariants that are checked in production (driver/README.md, "Invariants").
#pragma once

#include <stdexcept>
#include <string>

#include "common/base/ids.hpp"

namespace hyps::hub {

// The hub's state is wrong. This unwinds the core before the event's effects are executed, and the
// hub restarts from its store.
struct InvariantViolation : std::logic_error {
  InvariantViolation(JobId id, const std::string& what) : logic_error(what), job(std::move(id)) {}
  JobId job;  // Empty if no job is involved.
};

inline void require(bool holds, const JobId& job, const char* violation) {
  if (!holds) [[unlikely]] {
    throw InvariantViolation(job, violation);
  }
}

}  // namespace hyps::hub
