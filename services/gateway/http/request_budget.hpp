// Limits the requests in progress, and the memory of their bodies and replies. It is thread-safe.
#pragma once

#include <cstdint>
#include <mutex>
#include <utility>

namespace hyps::gateway {

class RequestBudget {
 public:
  RequestBudget(std::int64_t requests, std::int64_t bytes)
      : free_requests_(requests), free_bytes_(bytes) {}

  // One request's part of the budget.
  class Share {
   public:
    explicit Share(RequestBudget& budget) : budget_(budget) {}
    Share(const Share&) = delete;
    Share& operator=(const Share&) = delete;
    ~Share() { hold_reply(0); }

    // Returns false, and keeps what it had, if the budget does not allow that.
    bool hold_request(std::size_t bytes) { return change(1, static_cast<std::int64_t>(bytes)); }
    // A reply exists already, so it may exceed the budget. New requests are refused meanwhile.
    void hold_reply(std::size_t bytes) { change(0, static_cast<std::int64_t>(bytes)); }

   private:
    bool change(std::int64_t requests, std::int64_t bytes) {
      const std::lock_guard lock(budget_.mutex_);
      if (requests > 0 &&
          (requests - requests_ > budget_.free_requests_ || bytes - bytes_ > budget_.free_bytes_)) {
        return false;
      }
      budget_.free_requests_ -= requests - std::exchange(requests_, requests);
      budget_.free_bytes_ -= bytes - std::exchange(bytes_, bytes);
      return true;
    }

    RequestBudget& budget_;
    std::int64_t requests_ = 0;
    std::int64_t bytes_ = 0;
  };

 private:
  std::mutex mutex_;
  std::int64_t free_requests_;
  std::int64_t free_bytes_;
};

}  // namespace hyps::gateway
