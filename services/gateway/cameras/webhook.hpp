// Posts a camera's events to a URL, on a thread of its own. Thread-safe.
#pragma once

#include <condition_variable>
#include <mutex>
#include <thread>

#include "services/gateway/cameras/notifier.hpp"
#include "services/gateway/cameras/webhook_queue.hpp"

namespace hyps::gateway {

class Webhook {
 public:
  // REQUIRES: the URL has no control characters.
  explicit Webhook(std::string url);

  [[nodiscard]] const std::string& url() const { return url_; }
  void on_event(const Camera& camera, const CameraEvent& event);
  void on_health(const Camera& camera, const reply::CameraState& health);
  [[nodiscard]] std::string problem() const;

 private:
  void add(const Camera& camera, std::optional<webhook::Message> message);
  void run(const std::stop_token& stop);

  const std::string url_;
  mutable std::mutex mutex_;  // Guards the next two.
  Notifier notifier_;
  WebhookQueue queue_;
  std::condition_variable_any changed_;
  std::jthread thread_;
};

}  // namespace hyps::gateway
