// Sends the cameras' events to the hub's history, and repeats them until the hub has stored them.
// Thread-safe.
#pragma once

#include <condition_variable>
#include <thread>

#include "common/client/client.hpp"
#include "services/gateway/cameras/event_queue.hpp"

namespace hyps::gateway {

class Recorder {
 public:
  explicit Recorder(client::Client& client);

  // The events' images are whole frames, of which this makes thumbnails.
  void add(protocol::PutEvents batch);
  // The camera's latest scene, or "". It waits until the hub is online, or `stop` is requested.
  std::string scene_of(const std::string& camera, const std::stop_token& stop);
  // Whether the hub has a history, and whether that has pictures.
  void configure(bool has_history, bool has_pictures);
  // Describes the events that were recently lost, or is empty.
  [[nodiscard]] std::string problem() const;

 private:
  void run(const std::stop_token& stop);
  // Returns false if the batch should be sent again.
  bool send(protocol::PutEvents& batch);

  client::Client& client_;
  std::atomic<bool> has_history_ = false;
  std::atomic<bool> has_pictures_ = false;
  mutable std::mutex mutex_;  // Guards queue_.
  std::condition_variable_any changed_;
  EventQueue queue_;  // The first is being sent.
  std::jthread thread_;
};

}  // namespace hyps::gateway
