// What other parts of the hub know of the background checks (verification/checker.hpp).
#pragma once

#include <map>
#include <set>
#include <string>

#include "services/hub/state/plan_table.hpp"

namespace hyps::hub {

struct Checks {
  struct Passed {
    std::uint64_t count = 0;
    std::int64_t unix_ms = 0;  // The time of the latest task that passed.
  };

  [[nodiscard]] bool is_held(const WorkerId& worker, const PartitionKey& partition) const {
    return held.contains(worker) && held.at(worker).contains(partition);
  }
  [[nodiscard]] bool awaits(const WorkerId& worker, const protocol::TaskKey& task) const {
    return awaited.contains(task) && awaited.at(task) == worker;
  }

  // The partitions that each worker holds without a route, in order to check others.
  std::map<WorkerId, std::set<PartitionKey>> held;
  std::map<protocol::TaskKey, WorkerId> awaited;  // Each of these takes a credit.
  std::set<PlanId> needing_outputs;               // Their next job returns all of its outputs.
  std::map<WorkerId, Passed> passed;
  // For each worker whose results keep differing without proof of a fault, what is known.
  std::map<WorkerId, std::string> disputes;
};

}  // namespace hyps::hub
