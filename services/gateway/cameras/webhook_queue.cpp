#include "services/gateway/cameras/webhook_queue.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <numeric>

#include "common/api/replies/json.hpp"
#include "common/base/printable.hpp"
#include "common/vision/types/codec.hpp"

namespace hyps::gateway {
namespace {

constexpr std::size_t kMaxPosts = 50;
constexpr std::size_t kMaxPostBytes = 8U << 20U;
constexpr Milliseconds kPostLifetime{600'000};
constexpr Milliseconds kLongestPostPause{60'000};

// Other text is encoded as in RFC 2047.
std::string header_text(const std::string& text) {
  if (std::ranges::all_of(text, [](char c) { return c >= ' ' && c <= '~'; })) return text;
  std::string encoded = "=?UTF-8?Q?";
  for (const char c : text) encoded += fmt::format("={:02X}", static_cast<unsigned char>(c));
  return encoded + "?=";
}

std::string sentence_of(const CameraEvent& event) {
  std::string text = event.label;
  if (event.kind == CameraEvent::Kind::cross) {
    text += fmt::format(" crossed {}, going {}", event.line, event.direction);
  } else if (event.kind == CameraEvent::Kind::enter) {
    text += event.zone ? " entered " + *event.zone : " entered";
  }
  for (const auto& [model, result] : event.then) {
    if (const std::string words = summary_of(result); !words.empty()) text += ": " + words;
  }
  constexpr std::size_t kMaxSentenceBytes = 300;
  return printable(text.substr(0, kMaxSentenceBytes));
}

}  // namespace

Post post_of(const CameraEvent& event, const std::string& camera_name) {
  constexpr std::size_t kMaxJsonBytes = 2048;  // Servers limit a header's size.
  const std::string json = parse_json(to_json_text(event, kMaxJsonBytes)).dump(-1, ' ', true);
  Post post{{"Title: " + header_text(camera_name), "Hyps-Event: " + json}, event.jpeg};
  if (event.jpeg.empty()) {
    post.headers.emplace_back("Content-Type: text/plain; charset=utf-8");
    post.body = Blob::of(sentence_of(event));
  } else {
    post.headers.insert(post.headers.end(),
                        {"Content-Type: image/jpeg", "Filename: " + header_text(event.id) + ".jpg",
                         "Message: " + header_text(sentence_of(event))});
  }
  return post;
}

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
  if (lost == 0 && (failure_.empty() || waiting == 0)) return "";
  return fmt::format("its webhook {} ({} events waiting, {} lost)",
                     failure_.empty() ? "has fallen behind" : "fails: " + failure_, waiting, lost);
}

}  // namespace hyps::gateway
