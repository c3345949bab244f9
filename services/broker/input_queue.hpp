// InputQueue: knows what waits in the hub's session, so that an image is refused before the broker
// would drop it or run out of memory (README.md, "Images"). It is pure.
#pragma once

#include <algorithm>
#include <deque>
#include <set>

#include "common/cluster/messaging/topics.hpp"
#include "common/cluster/transport/bus.hpp"
#include "services/broker/options.hpp"

namespace hyps::broker {

class InputQueue {
 public:
  explicit InputQueue(Options options) : options_(std::move(options)) {}

  // These follow the subscriptions of the hub's session.
  void subscribe(const std::string& filter) { filters_.insert(filter); }
  void disconnect() { has_reader_ = false; }
  void unsubscribe(const std::string& filter) { filters_.erase(filter); }
  [[nodiscard]] bool takes(const std::string& topic) const;

  // Why an image must be refused, or an empty string.
  [[nodiscard]] std::string problem(std::int64_t bytes, bool is_queued) const;
  struct Serial {
    std::int64_t number = 0;
    bool is_only_copy = false;  // The hub's main connection does not get the image.
  };
  Serial add(std::int64_t bytes);
  void on_taken(std::int64_t serial);
  void keep_latest(std::size_t count) { remove_until(serial_ - static_cast<std::int64_t>(count)); }
  // What the broker holds for all its clients.
  void set_stored_bytes(std::int64_t bytes) {
    other_bytes_ = std::max<std::int64_t>(0, bytes - bytes_);
  }

 private:
  void remove_until(std::int64_t serial);
  [[nodiscard]] bool fits_memory(std::int64_t waiting, std::int64_t bytes) const;

  const Options options_;
  std::set<std::string> filters_{bus::kAllInputs};
  std::deque<std::int64_t> sizes_;  // The last is that of serial_.
  std::int64_t bytes_ = 0;
  std::int64_t other_bytes_ = 0;
  std::int64_t serial_ = 0;
  std::int64_t last_large_ = 0;  // The serial of the latest large image.
  bool has_reader_ = false;      // The connected hub has shown that it may read the session.
};

// The outcome of an image that the broker does not pass on, as the hub would publish it.
bus::Message refusal_of(const bus::Message& image, const bus::InputTopic& input,
                        const std::string& why);

}  // namespace hyps::broker
