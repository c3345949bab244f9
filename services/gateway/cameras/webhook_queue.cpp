#include "services/gateway/cameras/webhook_queue.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <numeric>
#include <utility>

namespace hyps::gateway {
namespace {

constexpr std::size_t kMaxCachedPosts = 50;
constexpr std::size_t kMaxCachedBytes = 8U << 20U;
constexpr std::size_t kMaxFinishedIds = 2000;
constexpr Milliseconds kStoringPoll{100};   // While a new event is on its way to the history.
constexpr Milliseconds kBacklogPoll{5000};  // Another gateway may store events after a move.
constexpr Milliseconds kMaxStoringTime{5000};
constexpr Milliseconds kLostPostMemory{600'000};
constexpr Milliseconds kLongestPostPause{60'000};

}  // namespace

void WebhookQueue::push(Notification notification, Milliseconds now) {
  cache_.push_back({std::move(notification), now});
  const auto add_size = [](std::size_t sum, const Cached& one) {
    return sum + one.notification.jpeg.size();
  };
  while (cache_.size() > kMaxCachedPosts ||
         std::accumulate(cache_.begin(), cache_.end() - 1, std::size_t{0}, add_size) >
             kMaxCachedBytes) {
    cache_.pop_front();
    has_uncached_ = true;
  }
  ask_at_ = std::min(ask_at_, now + kStoringPoll);
}

std::optional<Notification> WebhookQueue::next(const std::optional<Backlog>& backlog,
                                               Milliseconds now) {
  std::optional<Notification> oldest;
  if (backlog) {
    unacknowledged_.clear();
    oldest = backlog->oldest;
    waiting_ = backlog->waiting;
    has_uncached_ = oldest && std::ranges::none_of(cache_, [&](const Cached& one) {
                      return one.notification.id == oldest->id;
                    });
    if (backlog->lost > 0)
      lose(backlog->lost, "events left the history before they were sent", now);
  }
  if (oldest && std::ranges::count(finished_, oldest->id) > 0) {
    unacknowledged_ = oldest->id;
    ask_at_ = now;
    return std::nullopt;
  }
  if (now < retry_at_) {
    ask_at_ = std::min(retry_at_, now + kBacklogPoll);
    return std::nullopt;
  }
  ask_at_ = now + (cache_.empty() ? kBacklogPoll : kStoringPoll);
  if (!backlog && has_uncached_) return std::nullopt;
  for (const auto& [notification, at] : cache_) {
    // A hub that is down or has a full disk must not silence the webhook.
    if (oldest ? oldest->id != notification.id : now < at + kMaxStoringTime) continue;
    oldest = notification;
    break;
  }
  if (oldest && std::exchange(current_, oldest->id) != oldest->id) refusal_.clear();
  return oldest;
}

void WebhookQueue::finish(const Status& status, bool had_picture, Milliseconds now) {
  if (status) {
    picture_refusal_ = refusal_;
    advance(now);
  } else if (status.error().kind != ErrorKind::invalid) {
    failure_ = status.error().message;
    pause_ = std::clamp(2 * pause_, Milliseconds(1000), kLongestPostPause);
    retry_at_ = now + pause_;
    ask_at_ = std::min(retry_at_, now + kBacklogPoll);
  } else if (had_picture) {
    refusal_ = status.error().message;
    ask_at_ = now;
  } else {
    drop(status.error().message, now);
  }
}

void WebhookQueue::drop(std::string why, Milliseconds now) {
  lose(1, std::move(why), now);
  advance(now);
}

void WebhookQueue::advance(Milliseconds now) {
  std::erase_if(cache_, [this](const Cached& one) { return one.notification.id == current_; });
  finished_.push_back(current_);
  if (finished_.size() > kMaxFinishedIds) finished_.pop_front();
  unacknowledged_ = current_;
  if (waiting_ > 0) --waiting_;
  failure_.clear();
  pause_ = Milliseconds(0);
  ask_at_ = now;
}

void WebhookQueue::lose(std::size_t count, std::string why, Milliseconds now) {
  lost_ = (now < report_until_ ? lost_ : 0) + count;
  why_lost_ = std::move(why);
  report_until_ = now + kLostPostMemory;
}

std::string WebhookQueue::problem(Milliseconds now) const {
  const std::size_t lost = now < report_until_ ? lost_ : 0;
  const std::size_t waiting = std::max(waiting_, cache_.size());
  const bool is_failing = !failure_.empty() && waiting > 0;
  if (is_failing || lost > 0) {
    return fmt::format("its webhook fails: {} ({} events waiting, {} lost)",
                       is_failing ? failure_ : why_lost_, waiting, lost);
  }
  if (picture_refusal_.empty()) return "";
  return "its webhook gets only text, because " + picture_refusal_ +
         "; allow pictures there, or set --webhook-picture none";
}

}  // namespace hyps::gateway
