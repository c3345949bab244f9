// Failures that the API's clients do not report themselves, for the hub's status. Thread-safe.
#pragma once

#include <mutex>

#include "common/api/replies/replies.hpp"
#include "common/base/result.hpp"
#include "common/base/time.hpp"

namespace hyps::gateway {

class ApiHealth {
 public:
  enum class Reply : std::uint8_t { in_time, late, failed };

  void count_zmq(Reply reply, std::int64_t unix_ms) {
    const std::lock_guard lock(mutex_);
    ++zmq_.requests;
    zmq_.last_request_unix_ms = unix_ms;
    zmq_.late += reply == Reply::late ? 1 : 0;
    zmq_.failed += reply == Reply::failed ? 1 : 0;
  }
  [[nodiscard]] Json zmq_counts() {
    const std::lock_guard lock(mutex_);
    return zmq_;
  }

  // `what` is the subject of a sentence, such as "a ZeroMQ request".
  void note_failure(const std::string& what, const Error& why, Milliseconds now) {
    const std::lock_guard lock(mutex_);
    problem_ = what + " failed in the last minute: " + why.message;
    problem_until_ = now + std::chrono::minutes(1);
  }
  // The latest failure of the last minute, or "".
  [[nodiscard]] std::string problem(Milliseconds now) {
    const std::lock_guard lock(mutex_);
    return now < problem_until_ ? problem_ : "";
  }

 private:
  std::mutex mutex_;
  reply::ZmqCounts zmq_;
  std::string problem_;
  Milliseconds problem_until_{0};
};

}  // namespace hyps::gateway
