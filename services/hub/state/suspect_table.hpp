// SuspectTable: possible poison tasks, with the workers that were lost while running each.
#pragma once

#include <set>

#include "common/cluster/protocol/refs.hpp"
#include "services/hub/state/table.hpp"

namespace hyps::hub {

class SuspectTable : public Table<protocol::TaskKey, std::set<WorkerId>> {
 public:
  void blame(const protocol::TaskKey& task, const WorkerId& lost) { rows_[task].insert(lost); }
  // The worker's process is still alive. Returns whether that clears any task.
  bool absolve(const WorkerId& worker) {
    for (auto& [task, lost] : rows_) lost.erase(worker);
    return remove_if([](const auto& /*task*/, const auto& lost) { return lost.empty(); });
  }
  void clear(const protocol::TaskKey& task) { rows_.erase(task); }
  void clear(const JobId& job) {
    remove_if([&](const auto& task, const auto& /*lost*/) { return task.job == job; });
  }
};

}  // namespace hyps::hub
