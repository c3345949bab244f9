#include "services/gateway/cameras/event_queue.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <map>

namespace hyps::gateway {
namespace {

constexpr std::size_t kMaxQueuedBatches = 1000;
constexpr std::size_t kMaxQueuedBytes = 32U << 20U;
constexpr std::size_t kMaxRequestBytes = 512U << 10U;  // A single batch may exceed it.

// A leaky bucket. The cameras are busy once they are 30 events ahead of one in two seconds.
constexpr Milliseconds kQuietInterval{2000};
constexpr Milliseconds kQuietBurst = 30 * kQuietInterval;
constexpr Milliseconds kBusyDelay{5000};

constexpr Milliseconds kRetryPause{1000};
constexpr Milliseconds kUnreportedFailure{10'000};  // A change of leader takes less.
constexpr Milliseconds kLossMemory = std::chrono::minutes(10);
constexpr const char* kTooSlow = "the hub did not store them in time; check its disk and its load";
constexpr const char* kDiskFailed = "the hub cannot write to its disk; free some space there";

std::size_t bytes_of(const protocol::PutEvents& batch) {
  std::size_t bytes = batch.scene.size();
  for (const auto& event : batch.events) bytes += event.json.size() + event.jpeg.size();
  return bytes;
}

void drop_thumbnails(protocol::PutEvents& batch) {
  for (auto& event : batch.events) event.jpeg = {};
}

std::string events_text(std::size_t count) {
  return fmt::format("{} camera event{}", count, count == 1 ? "" : "s");
}

}  // namespace

void EventQueue::push(protocol::PutEvents batch, Milliseconds now) {
  while (batches_.size() == kMaxQueuedBatches || bytes_ >= kMaxQueuedBytes) {
    drop_oldest(report_failure_at_ ? why_failed_ : kTooSlow, now);
  }
  if (bytes_ >= kMaxQueuedBytes / 2) drop_thumbnails(batch);
  const bool is_delayed = busy_until_ > now + kQuietBurst;
  busy_until_ = std::min(std::max(busy_until_, now) + std::ssize(batch.events) * kQuietInterval,
                         now + 2 * kQuietBurst);
  bytes_ += bytes_of(batch);
  events_ += batch.events.size();
  batches_.push_back({std::move(batch), is_delayed ? now + kBusyDelay : now});
}

void EventQueue::pop() {
  bytes_ -= bytes_of(batches_.front().put);
  events_ -= batches_.front().put.events.size();
  batches_.pop_front();
}

void EventQueue::drop_oldest(std::string why, Milliseconds now) {
  const std::size_t events = batches_.front().put.events.size();
  pop();
  if (events == 0) return;
  lost_ = (now < reported_until_ ? lost_ : 0) + events;
  why_lost_ = std::move(why);
  reported_until_ = now + kLossMemory;
}

std::optional<std::string> EventQueue::scene_of(const std::string& camera) const {
  for (auto at = batches_.rbegin(); at != batches_.rend(); ++at) {
    if (at->put.camera == camera) return at->put.scene;
  }
  return std::nullopt;
}

void EventQueue::flush() {
  for (Batch& batch : batches_) batch.due = {};
}

std::optional<Milliseconds> EventQueue::due() const {
  if (batches_.empty()) return std::nullopt;
  const bool is_filling = batches_.size() >= kMaxQueuedBatches / 10 || bytes_ >= kMaxRequestBytes;
  return is_filling ? retry_at_ : std::max(batches_.front().due, retry_at_);
}

protocol::PutEvents EventQueue::next_request() {
  protocol::PutEvents request;
  std::map<std::string, std::string_view> scenes;  // The latest of each camera.
  std::size_t bytes = 0;
  batches_in_request_ = 0;
  for (const Batch& batch : batches_) {
    bytes += bytes_of(batch.put);
    const bool fits = bytes <= kMaxRequestBytes && !batches_.front().is_sent_alone;
    if (!fits && batches_in_request_ > 0) break;
    request.events.insert(request.events.end(), batch.put.events.begin(), batch.put.events.end());
    scenes[batch.put.camera] = batch.put.scene;
    ++batches_in_request_;
  }
  for (const auto& [camera, scene] : scenes) {
    const char* separator = request.camera.empty() ? "" : "\n";
    request.camera.append(separator).append(camera);
    request.scene.append(separator).append(scene);
  }
  return request;
}

bool EventQueue::finish(const Status& reply, Milliseconds now) {
  if (reply.ok()) {
    report_failure_at_.reset();
    for (std::size_t i = 0; i < batches_in_request_; ++i) pop();
    return true;
  }
  if (reply.error().kind == ErrorKind::invalid) {
    for (std::size_t i = 0; i < batches_in_request_; ++i) batches_[i].is_sent_alone = true;
    if (batches_in_request_ == 1) drop_oldest(reply.error().message, now);
    return true;
  }
  retry_at_ = now + kRetryPause;
  if (!report_failure_at_) {
    report_failure_at_ = now + kUnreportedFailure;
    why_failed_ = kTooSlow;
  }
  if (reply.error().kind != ErrorKind::io) return false;
  report_failure_at_ = now;
  why_failed_ = kDiskFailed;
  for (std::size_t i = 0; i < batches_in_request_; ++i) {  // The events alone may fit.
    bytes_ -= bytes_of(batches_[i].put);
    drop_thumbnails(batches_[i].put);
    bytes_ += bytes_of(batches_[i].put);
  }
  return false;
}

void EventQueue::wait_for_hub(Milliseconds now) {
  retry_at_ = now + kRetryPause;
  report_failure_at_.reset();
}

std::string EventQueue::problem(Milliseconds now) const {
  const bool is_failing = report_failure_at_ && now >= *report_failure_at_ && events_ > 0;
  const bool has_lost = now < reported_until_;
  if (!is_failing) {
    return has_lost ? fmt::format("the history lacks {}: {}", events_text(lost_), why_lost_) : "";
  }
  return fmt::format("{} cannot be stored{}: {}", events_text(events_),
                     has_lost ? fmt::format(", and the history lacks {} more", lost_) : "",
                     why_failed_);
}

}  // namespace hyps::gateway
