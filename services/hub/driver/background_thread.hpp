// Runs work in order on a thread that it keeps, because starting one for each sync is costly.
#pragma once

#include <chrono>
#include <functional>
#include <thread>
#include <utility>

#include "common/base/bounded_queue.hpp"

namespace hyps::hub {

class BackgroundThread {
 public:
  BackgroundThread() = default;
  BackgroundThread(const BackgroundThread&) = delete;
  BackgroundThread& operator=(const BackgroundThread&) = delete;
  // It finishes the work that it has been given.
  ~BackgroundThread() { queue_.close(); }

  // Waits while earlier work has not begun.
  void run(std::function<void()> work) { queue_.push(std::move(work)); }

 private:
  void serve() {
    while (!queue_.is_through()) {
      const auto work = queue_.pop_until(std::chrono::steady_clock::now() + std::chrono::hours(1));
      if (work) (*work)();
    }
  }

  BoundedQueue<std::function<void()>> queue_{1};
  std::jthread thread_{[this] { serve(); }};
};

}  // namespace hyps::hub
