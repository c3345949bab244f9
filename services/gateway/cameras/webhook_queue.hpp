// The events that a camera's webhook has yet to get, and when to try again. A pure core.
#pragma once

#include <deque>
#include <optional>

#include "common/base/result.hpp"
#include "common/base/time.hpp"
#include "common/vision/webhook/post.hpp"

namespace hyps::gateway {

using webhook::Post;

class WebhookQueue {
 public:
  // A full queue drops its oldest events.
  void push(Post post, Milliseconds now);
  // The oldest event, if it is due. REQUIRES: finish() follows before the next call.
  std::optional<Post> next(Milliseconds now);
  // An error of kind `invalid` would only be repeated, so the event is then sent without its
  // picture, or dropped.
  void finish(const Status& status, Milliseconds now);
  // It is empty unless the latest attempt failed, or an event was lost in the last ten minutes.
  [[nodiscard]] std::string problem(Milliseconds now) const;

 private:
  struct Entry {
    Post post;
    Milliseconds at{0};
    std::string refusal = {};  // Of its picture.
  };
  void lose(Milliseconds now);

  std::deque<Entry> entries_;
  std::optional<Entry> current_;
  Milliseconds pause_{0};
  Milliseconds retry_at_{0};
  std::string failure_;
  std::string picture_refusal_;  // Why the latest delivered event had no picture.
  std::size_t lost_ = 0;
  Milliseconds report_until_{0};
};

}  // namespace hyps::gateway
