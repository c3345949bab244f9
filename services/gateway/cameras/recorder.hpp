// Sends the cameras' events to the hub's history, and repeats them until the hub has stored them.
// Thread-safe.
#pragma once

#include <condition_variable>
#include <thread>

#include "common/cluster/client/client.hpp"
#include "services/gateway/cameras/blanking.hpp"
#include "services/gateway/cameras/event_queue.hpp"

namespace hyps::gateway {

class Recorder {
 public:
  explicit Recorder(client::Client& client);

  // The events' images are whole frames, of which this makes thumbnails.
  void add(protocol::PutEvents batch, Blanks blanks);
  // Sends the delayed events now, because another gateway may need a camera's scene.
  void flush();
  // The camera's latest scene, or "". It waits until the hub is online, or `stop` is requested.
  std::string scene_of(const std::string& camera, const std::stop_token& stop);
  // Whether the hub's history has pictures.
  void set_has_pictures(bool has_pictures) { has_pictures_ = has_pictures; }
  // Describes the events that cannot be stored or were recently lost, or is empty.
  [[nodiscard]] std::string problem() const;

 private:
  using Lock = std::unique_lock<std::mutex>;
  struct Added {
    protocol::PutEvents batch;
    Blanks blanks;
  };

  void run(const std::stop_token& stop);
  // These two release the lock meanwhile. The second returns false if the hub has stored nothing.
  void enqueue_added(Lock& lock);
  bool send(Lock& lock);

  client::Client& client_;
  std::atomic<bool> has_pictures_ = false;
  mutable std::mutex mutex_;  // Guards the next four.
  std::condition_variable_any changed_;
  std::deque<Added> added_;  // They still have whole frames.
  bool is_flush_wanted_ = false;
  EventQueue queue_;  // Only the thread changes it.
  std::jthread thread_;
};

}  // namespace hyps::gateway
