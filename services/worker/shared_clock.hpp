// Divides the passing time equally among the tasks that run together, so that their times add up to
// the time for which the worker was busy. It is thread-safe.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <mutex>

namespace hyps::worker {

class SharedClock {
 public:
  // Exists while a task runs.
  class Stopwatch {
   public:
    explicit Stopwatch(SharedClock& clock) : clock_(clock), start_(clock.advance(1)) {}
    ~Stopwatch() { clock_.advance(-1); }
    Stopwatch(const Stopwatch&) = delete;
    Stopwatch& operator=(const Stopwatch&) = delete;

    [[nodiscard]] std::uint64_t microseconds() const {
      const std::int64_t us = (clock_.advance(0) - start_) / std::chrono::microseconds(1);
      return static_cast<std::uint64_t>(std::max<std::int64_t>(us, 1));
    }

   private:
    SharedClock& clock_;
    const std::chrono::nanoseconds start_;
  };

 private:
  std::chrono::nanoseconds advance(int new_tasks) {
    const std::lock_guard lock(mutex_);
    const auto now = std::chrono::steady_clock::now();
    if (tasks_ > 0) share_ += (now - last_) / tasks_;
    last_ = now;
    tasks_ += new_tasks;
    return share_;
  }

  std::mutex mutex_;
  std::chrono::steady_clock::time_point last_;
  std::chrono::nanoseconds share_{0};
  int tasks_ = 0;
};

}  // namespace hyps::worker
