// The hub's persistent session at the broker, and the images that the broker has acknowledged.
#pragma once

#include <deque>
#include <set>

#include "common/cluster/transport/bus.hpp"

namespace hyps::sim {

inline constexpr const char* kSentOnce =
    "once ";  // The correlation data of such an image begins so.

struct InputQueue {
  InputQueue();  // As a broker starts.
  void on_published(const bus::Message& message);
  void subscribe(const std::string& filter);

  std::set<std::string> filters;
  std::deque<bus::Message> messages;  // Until they are acknowledged.
  std::optional<bus::Message> retained_claim;
  std::set<std::string> owed;  // The images that were sent once, and have no outcome yet.
  const void* reader = nullptr;
};

}  // namespace hyps::sim
