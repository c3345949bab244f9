// Chooses the worker that computes another's task again, and keeps that work within its budget.
#pragma once

#include <map>

#include "services/hub/state/state.hpp"

namespace hyps::hub {

// Whether the worker's outputs depend only on its inputs and its fingerprint.
bool is_reproducible(const Worker& worker);

class Witnesses {
 public:
  struct Request {
    const PlanState& plan;
    std::size_t index;  // The partition's index in the plan.
    const Worker& checked;
    bool needs_equal_fingerprint = false;
    WorkerId except = {};
  };

  explicit Witnesses(const State& state) : s_(state) {}

  [[nodiscard]] bool is_eligible(const Request& request, const WorkerId& id) const;
  // Returns an empty ID if no worker is eligible.
  [[nodiscard]] WorkerId choose(const Request& request) const;
  // Reserves this much of the worker's time, and returns when the check may begin.
  Milliseconds book(const WorkerId& id, double cost_ms);
  // From now on, any other worker is preferred for this partition.
  void note_failure(const WorkerId& id, const PlanId& plan, std::size_t index);
  void forget_what_is_gone();

 private:
  const State& s_;
  std::map<WorkerId, Milliseconds> booked_until_;
  std::map<std::tuple<WorkerId, PlanId, std::size_t>, Milliseconds> failed_at_;
};

}  // namespace hyps::hub
