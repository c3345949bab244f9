#include "services/gateway/cameras/webhook_queue.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <numeric>

namespace hyps::gateway {
namespace {

constexpr std::size_t kMaxPosts = 50;
constexpr std::size_t kMaxPostBytes = 8U << 20U;
constexpr Milliseconds kPostLifetime{600'000};
constexpr Milliseconds kLongestPostPause{60'000};

}  // namespace

void WebhookQueue::lose(Milliseconds now) {
  lost_ = now < report_until_ ? lost_ + 1 : 1;
  report_until_ = now + kPostLifetime;
}

void WebhookQueue::push(Post post, Milliseconds now) {
  entries_.push_back({std::move(post), now});
  const auto add_size = [](std::size_t sum, const Entry& one) {
    return sum + one.post.body.size();
  };
  while (entries_.size() > kMaxPosts || std::accumulate(entries_.begin(), entries_.end() - 1,
                                                        std::size_t{0}, add_size) > kMaxPostBytes) {
    entries_.pop_front();
    lose(now);
  }
}

std::optional<Post> WebhookQueue::next(Milliseconds now) {
  for (; !entries_.empty() && now - entries_.front().at > kPostLifetime; entries_.pop_front()) {
    lose(now);
  }
  if (entries_.empty() || now < retry_at_) return std::nullopt;
  current_ = std::move(entries_.front());
  entries_.pop_front();
  return current_->post;
}

void WebhookQueue::finish(const Status& status, Milliseconds now) {
  std::optional<Entry> entry = std::exchange(current_, std::nullopt);
  if (entry && entry->post.without_picture && !status && status.error().kind == ErrorKind::invalid)
    return entries_.push_front({*entry->post.without_picture, entry->at, status.error().message});
  if (entry && status) picture_refusal_ = entry->refusal;
  failure_ = status ? "" : status.error().message;
  if (status || status.error().kind == ErrorKind::invalid) {
    pause_ = Milliseconds(0);
    if (!status) lose(now);
    return;
  }
  if (entry) entries_.push_front(std::move(*entry));
  pause_ = std::clamp(2 * pause_, Milliseconds(1000), kLongestPostPause);
  retry_at_ = now + pause_;
}

std::string WebhookQueue::problem(Milliseconds now) const {
  const std::size_t lost = now < report_until_ ? lost_ : 0;
  const std::size_t waiting = entries_.size() + (current_ ? 1 : 0);
  if (lost == 0 && (failure_.empty() || waiting == 0)) {
    if (picture_refusal_.empty()) return "";
    return "its webhook gets only text, because " + picture_refusal_ +
           "; allow pictures there, or set --webhook-picture none";
  }
  return fmt::format("its webhook {} ({} events waiting, {} lost)",
                     failure_.empty() ? "has fallen behind" : "fails: " + failure_, waiting, lost);
}

}  // namespace hyps::gateway
