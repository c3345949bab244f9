#include "services/gateway/cameras/event_queue.hpp"

#include <fmt/format.h>

namespace hyps::gateway {
namespace {

constexpr std::size_t kMaxQueuedBatches = 1000;
constexpr std::size_t kMaxQueuedTextBytes = 32U << 20U;
constexpr std::size_t kMaxQueuedFrames = 16;
constexpr std::size_t kMaxPicturesPerBatch = 20;
constexpr Milliseconds kLossMemory = std::chrono::minutes(10);

std::size_t text_bytes_of(const protocol::PutEvents& batch) {
  std::size_t bytes = batch.scene.size();
  for (const auto& event : batch.events) bytes += event.json.size();
  return bytes;
}

}  // namespace

void EventQueue::push(protocol::PutEvents batch, bool keeps_frames, Milliseconds now) {
  if (batches_.size() == kMaxQueuedBatches || text_bytes_ >= kMaxQueuedTextBytes) {
    return note_loss(batch, "the hub did not store them in time; check its disk and its load", now);
  }
  std::size_t room = keeps_frames && batches_.size() < kMaxQueuedFrames ? kMaxPicturesPerBatch : 0;
  for (auto& event : batch.events) {
    if (room == 0) event.jpeg = {};
    if (!event.jpeg.empty()) --room;
  }
  text_bytes_ += text_bytes_of(batch);
  batches_.push_back(std::move(batch));
}

void EventQueue::pop() {
  text_bytes_ -= text_bytes_of(batches_.front());
  batches_.pop_front();
}

std::optional<std::string> EventQueue::scene_of(const std::string& camera) const {
  for (auto at = batches_.rbegin(); at != batches_.rend(); ++at) {
    if (at->camera == camera) return at->scene;
  }
  return std::nullopt;
}

void EventQueue::note_loss(const protocol::PutEvents& batch, std::string why, Milliseconds now) {
  if (batch.events.empty()) return;
  if (now >= reported_until_) lost_ = 0;
  lost_ += batch.events.size();
  why_lost_ = std::move(why);
  reported_until_ = now + kLossMemory;
}

std::string EventQueue::problem(Milliseconds now) const {
  if (now >= reported_until_) return "";
  return fmt::format("the history lacks {} camera event{}: {}", lost_, lost_ == 1 ? "" : "s",
                     why_lost_);
}

}  // namespace hyps::gateway
