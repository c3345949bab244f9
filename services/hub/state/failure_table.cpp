#include "services/hub/state/failure_table.hpp"

#include <algorithm>

namespace hyps::hub {

void FailureTable::add(const WorkerId& worker, Failure failure) {
  constexpr int kMaxInARow = 3;  // It leaves a job two of its five attempts.
  constexpr Milliseconds kFirstPause{60'000};
  constexpr Milliseconds kLongestPause{960'000};
  Entry& entry = entries_[{worker, failure.model}];
  if (entry.avoided_until) return;
  entry.latest = std::move(failure);
  if (++entry.in_a_row < kMaxInARow && !entry.latest.is_of_loading) return;
  entry.pause = std::clamp(entry.pause * 2, kFirstPause, kLongestPause);
  entry.avoided_until = now_.steady + entry.pause;
  due_.snapshot = due_.status = true;
  io_.log(Log::Level::warn, "worker.avoided",
          {{"worker", worker.text}, {"model", entry.latest.model.text}, {"why", entry.latest.why}});
}

void FailureTable::clear(const WorkerId& worker, const protocol::TaskKey& task,
                         const PlanTable& plans) {
  const PlanState* plan = entries_.empty() ? nullptr : plans.find(task.plan);
  if (plan == nullptr) return;
  tick([&](const WorkerId& id, const Failure& failure) {
    return id == worker && failure.model == plan->model &&
           (failure.partition == PartitionKey(task.plan, protocol::main_stage_of(task.partition)) ||
            !plans.contains(failure.partition.first));
  });
}

void FailureTable::tick(const std::function<bool(const WorkerId&, const Failure&)>& is_over) {
  for (auto at = entries_.begin(); at != entries_.end();) {
    Entry& entry = at->second;
    const bool has_ended = is_over(at->first.first, entry.latest);
    if (entry.avoided_until && (has_ended || now_.steady >= *entry.avoided_until)) {
      entry.avoided_until.reset();
      due_.snapshot = due_.status = true;
    }
    at = has_ended ? entries_.erase(at) : std::next(at);
  }
}

std::map<FailureTable::Key, FailureTable::Failure> FailureTable::avoided() const {
  std::map<Key, Failure> found;
  for (const auto& [key, entry] : entries_) {
    if (entry.avoided_until) found.emplace(key, entry.latest);
  }
  return found;
}

}  // namespace hyps::hub
