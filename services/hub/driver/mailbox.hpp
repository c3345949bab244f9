// Mailbox: events that the bus's threads have to tell, until the hub's own has time for them.
#pragma once

#include <mutex>
#include <utility>
#include <vector>

#include "services/hub/events.hpp"

namespace hyps::hub {

class Mailbox {
 public:
  void put(Event event) {
    const std::lock_guard lock(mutex_);
    events_.push_back(std::move(event));
  }
  std::vector<Event> take() {
    const std::lock_guard lock(mutex_);
    return std::exchange(events_, {});
  }

 private:
  std::mutex mutex_;
  std::vector<Event> events_;
};

}  // namespace hyps::hub
