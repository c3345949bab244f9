// Marks the events of a camera that are due for its URL, and posts them from the hub's history on a
// thread of its own. Thread-safe.
#pragma once

#include <condition_variable>
#include <mutex>
#include <thread>

#include "common/cluster/client/client.hpp"
#include "services/gateway/cameras/notifier.hpp"
#include "services/gateway/cameras/webhook_queue.hpp"

namespace hyps::gateway {

class Webhook {
 public:
  // Without a URL, it only drops the notifications of an earlier one.
  // REQUIRES: the URL has no control characters.
  Webhook(client::Client& client, Camera camera);

  [[nodiscard]] const std::string& url() const { return url_; }
  // REQUIRES: the camera's name and webhook_url() are unchanged.
  void set_camera(Camera camera);
  // Marks the events that are due, which the caller then stores. Returns whether there are any.
  bool mark(std::vector<protocol::PutEvents::Event>& events);
  // Returns the event to store if an outage, or its end, is due. Call it about once a second.
  std::optional<std::string> on_health(const reply::CameraState& health);
  [[nodiscard]] std::string problem() const;

 private:
  using Lock = std::unique_lock<std::mutex>;

  void run(const std::stop_token& stop);
  // These two release the lock meanwhile.
  std::optional<WebhookQueue::Backlog> ask_hub(Lock& lock);
  void deliver(const Notification& notification, Lock& lock, const std::stop_token& stop);
  // The picture that can be made from the event's thumbnail. It is empty if there is none.
  Blob stored_picture(const Camera& camera, const Notification& notification);

  client::Client& client_;
  const std::string url_;
  mutable std::mutex mutex_;  // Guards the next three.
  Camera camera_;
  Notifier notifier_;
  WebhookQueue queue_;
  std::condition_variable_any changed_;
  std::jthread thread_;
};

}  // namespace hyps::gateway
