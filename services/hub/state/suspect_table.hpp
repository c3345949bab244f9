// SuspectTable: possible poison tasks, with the processes that crashed while running each.
#pragma once

#include <set>

#include "common/cluster/protocol/refs.hpp"
#include "services/hub/state/table.hpp"

namespace hyps::hub {

using Crash = std::pair<WorkerId, std::uint64_t>;  // A worker and its incarnation.

class SuspectTable : public Table<protocol::TaskKey, std::set<Crash>> {
 public:
  void blame(const protocol::TaskKey& task, const Crash& crash) { rows_[task].insert(crash); }
  // The process is still alive. Returns whether that clears any task.
  bool absolve(const Crash& crash) {
    for (auto& [task, lost] : rows_) lost.erase(crash);
    return remove_if([](const auto& /*task*/, const auto& lost) { return lost.empty(); });
  }
  void clear(const protocol::TaskKey& task) { rows_.erase(task); }
  void clear(const JobId& job) {
    remove_if([&](const auto& task, const auto& /*lost*/) { return task.job == job; });
  }
};

}  // namespace hyps::hub
