// Decides which notification a camera's webhook gets next, and when (README.md, "Webhooks"). The
// queue itself is the hub's history. A pure core.
#pragma once

#include <deque>
#include <optional>

#include "common/base/result.hpp"
#include "common/base/time.hpp"
#include "services/gateway/cameras/notifier.hpp"

namespace hyps::gateway {

class WebhookQueue {
 public:
  // The camera's pending events in the history.
  struct Backlog {
    std::optional<Notification> oldest = {};
    std::size_t waiting = 0;
    std::size_t lost = 0;  // The events that left the history unsent, since the last reply.
  };

  // Caches a new notification with its picture, while its event goes to the history.
  void push(Notification notification, Milliseconds now);

  // When to ask the hub for the backlog.
  [[nodiscard]] Milliseconds due() const { return ask_at_; }
  // The ID that the next request reports as finished, or "".
  [[nodiscard]] const std::string& unacknowledged() const { return unacknowledged_; }
  // Takes the hub's reply, if there was one, and returns the notification to send now.
  // REQUIRES: finish() or drop() follows for it before the next call.
  std::optional<Notification> next(const std::optional<Backlog>& backlog, Milliseconds now);
  [[nodiscard]] bool is_picture_refused() const { return !refusal_.empty(); }
  // An error of kind `invalid` would only be repeated, so the notification is then sent without its
  // picture, or dropped.
  void finish(const Status& status, bool had_picture, Milliseconds now);
  void drop(std::string why, Milliseconds now);

  // It is empty unless the latest attempt failed, or an event was lost in the last ten minutes.
  [[nodiscard]] std::string problem(Milliseconds now) const;

 private:
  struct Cached {
    Notification notification;
    Milliseconds at{0};
  };
  void advance(Milliseconds now);
  void lose(std::size_t count, std::string why, Milliseconds now);

  std::deque<Cached> cache_;
  std::deque<std::string> finished_;  // The latest IDs, which the hub may still list as pending.
  std::string unacknowledged_;
  std::size_t waiting_ = 0;
  bool has_uncached_ = false;  // The history has pending events that precede the cache.
  Milliseconds ask_at_{0};

  std::string current_;  // The ID of the latest attempt.
  std::string refusal_;  // Why the server refused its picture.
  Milliseconds pause_{0};
  Milliseconds retry_at_{0};
  std::string failure_;
  std::string picture_refusal_;  // Why the latest delivered event had no picture.

  std::size_t lost_ = 0;
  std::string why_lost_;
  Milliseconds report_until_{0};
};

}  // namespace hyps::gateway
