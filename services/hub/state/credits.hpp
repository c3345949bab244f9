// Credits: the tasks a worker has been given and not given back. Quick ones are counted apart: so
// neither do they hold up the others, nor the others them. Pure values.
#pragma once

#include <algorithm>
#include <cmath>
#include <cstddef>
#include <set>
#include <vector>

#include "common/base/time.hpp"
#include "common/cluster/protocol/refs.hpp"
#include "services/hub/tuning.hpp"

namespace hyps::hub {

class Credits {
 public:
  struct Queued {
    protocol::TaskKey task;
    double compute_ms = 0;
    Milliseconds starts{0};  // At the earliest: its inputs must arrive, and earlier tasks finish.
    bool is_live = false;    // It is a frame of a camera (--keep newest).
    Milliseconds given{0};
  };

  void take(Queued queued, bool is_quick) {
    if (is_quick) quick_.insert(queued.task);
    if (tasks_.insert(queued.task).second) queue_.push_back(std::move(queued));
  }
  // The worker has computed the task. The credit stays taken until the result is stored.
  // Returns false if that was known already.
  bool computed(const protocol::TaskKey& task, double compute_ms, Milliseconds now) {
    if (!queue_.empty() && queue_.front().task == task && queue_.front().is_live) {
      measure_round_trip(queue_.front(), compute_ms, now);
    }
    if (!dequeue(task)) return false;
    if (!queue_.empty()) queue_.front().starts = std::max(queue_.front().starts, now);
    return true;
  }
  // The job's result is here and waits for the disk or for an older frame. The worker need not
  // wait.
  void park(const protocol::TaskKey& task) {
    if (tasks_.contains(task) && !quick_.contains(task) && parked_.size() < kMaxParked) {
      parked_.insert(task);
    }
  }
  void give_back(const protocol::TaskKey& task) {
    tasks_.erase(task);
    quick_.erase(task);
    parked_.erase(task);
    dequeue(task);
  }

  // The expected time until the worker reaches `task` or, by default, has computed everything.
  [[nodiscard]] double backlog_ms(Milliseconds now, const protocol::TaskKey& task = {}) const {
    double ms = 0;
    for (const Queued& queued : queue_) {
      if (queued.task == task) break;
      const auto elapsed = &queued == &queue_.front() ? (now - queued.starts).count() : 0;
      // An overdue task is expected to need as long again as it is overdue.
      ms += std::abs(queued.compute_ms - static_cast<double>(elapsed));
    }
    return ms;
  }
  // How long a camera frame and its result recently spent on their way.
  [[nodiscard]] double round_trip_ms() const { return round_trip_ms_; }
  [[nodiscard]] const std::vector<Queued>& queue() const { return queue_; }
  [[nodiscard]] std::size_t parked() const { return parked_.size(); }
  [[nodiscard]] bool is_parked(const protocol::TaskKey& task) const {
    return parked_.contains(task);
  }
  [[nodiscard]] bool contains(const protocol::TaskKey& task) const { return tasks_.contains(task); }
  [[nodiscard]] bool empty() const { return tasks_.empty(); }
  [[nodiscard]] std::size_t size() const { return tasks_.size(); }
  [[nodiscard]] std::size_t quick() const { return quick_.size(); }
  [[nodiscard]] const std::set<protocol::TaskKey>& all() const { return tasks_; }

 private:
  static constexpr std::size_t kMaxParked = 64;  // A worker keeps at most 256 tasks.

  // A frame that waited in the worker's queue shows only that it arrived in time, so the estimate
  // follows the worker's idle time. That time keeps its sign: a delayed result lengthens one gap
  // and shortens the next.
  void measure_round_trip(const Queued& frame, double compute_ms, Milliseconds now) {
    const auto beyond_computing = [&](Milliseconds since) {
      return static_cast<double>((now - since).count()) - compute_ms;
    };
    const double step =
        (beyond_computing(frame.starts) - tuning::kToleratedIdleShare * compute_ms) / 2;
    const double limit = std::max(round_trip_ms_, beyond_computing(frame.given));
    round_trip_ms_ =
        std::clamp(tuning::kRoundTripDecay * round_trip_ms_ +
                       std::clamp(step, -tuning::kMaxRoundTripStepMs, tuning::kMaxRoundTripStepMs),
                   0.0, limit);
  }

  bool dequeue(const protocol::TaskKey& task) {
    return std::erase_if(queue_, [&](const Queued& queued) { return queued.task == task; }) > 0;
  }

  std::vector<Queued> queue_;  // Not computed yet, oldest first.
  std::set<protocol::TaskKey> parked_;
  std::set<protocol::TaskKey> tasks_;
  std::set<protocol::TaskKey> quick_;  // of those
  double round_trip_ms_ = 0;
};

}  // namespace hyps::hub
