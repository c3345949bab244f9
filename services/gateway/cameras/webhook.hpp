// Posts a camera's events to a URL, with curl and on a thread of its own. Thread-safe.
#pragma once

#include <condition_variable>
#include <mutex>
#include <thread>

#include "services/gateway/cameras/webhook_queue.hpp"

namespace hyps::gateway {

class Webhook {
 public:
  // REQUIRES: the URL has no control characters.
  explicit Webhook(std::string url);

  [[nodiscard]] const std::string& url() const { return url_; }
  void add(Post post);
  [[nodiscard]] std::string problem() const;

 private:
  void run(const std::stop_token& stop);

  const std::string url_;
  mutable std::mutex mutex_;  // Guards the queue.
  WebhookQueue queue_;
  std::condition_variable_any changed_;
  std::jthread thread_;
};

}  // namespace hyps::gateway
