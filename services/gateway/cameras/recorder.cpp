#include "services/gateway/cameras/recorder.hpp"

#include "common/image/shrink.hpp"
#include "common/runtime/log.hpp"
#include "services/gateway/records.hpp"

namespace hyps::gateway {
namespace {

constexpr std::size_t kMaxQueuedBatches = 1000;
constexpr std::size_t kMaxQueuedFrames = 16;
constexpr std::size_t kMaxPicturesPerBatch = 20;
constexpr Milliseconds kHubTimeout{1000};  // A feed or the gateway takes this long to stop.

// Events of the same frame share its bytes, so each frame is shrunk once.
void make_thumbnails(std::vector<protocol::PutEvents::Event>& events) {
  constexpr std::int64_t kMaxMemoryBytes = 64 << 20;
  Blob frame;
  Blob thumbnail;
  for (auto& [json, jpeg] : events) {
    if (jpeg.empty()) continue;
    if (jpeg.text().data() != frame.text().data()) {
      frame = jpeg;
      auto small = image::shrink(frame, kEventPictureSide, kMaxMemoryBytes);
      thumbnail = small ? Blob::of(std::move(*small)) : Blob();
    }
    jpeg = thumbnail;
  }
}

}  // namespace

Recorder::Recorder(client::Client& client)
    : client_(client), thread_([this](const std::stop_token& stop) { run(stop); }) {}

void Recorder::configure(bool has_history, bool has_pictures) {
  has_history_ = has_history;
  has_pictures_ = has_pictures;
}

void Recorder::add(protocol::PutEvents batch) {
  if (!has_history_) return;
  const std::lock_guard lock(mutex_);
  if (queue_.size() == kMaxQueuedBatches) {
    runtime::log_warn("events.dropped", {{"camera", batch.camera},
                                         {"why", "the hub does not store them; see its status"}});
    return;
  }
  std::size_t room = has_pictures_ && queue_.size() < kMaxQueuedFrames ? kMaxPicturesPerBatch : 0;
  for (auto& event : batch.events) {
    if (room == 0) event.jpeg = {};
    if (!event.jpeg.empty()) --room;
  }
  queue_.push_back(std::move(batch));
  changed_.notify_all();
}

std::string Recorder::scene_of(const std::string& camera, const std::stop_token& stop) {
  while (has_history_ && !stop.stop_requested()) {
    std::unique_lock lock(mutex_);
    for (auto at = queue_.rbegin(); at != queue_.rend(); ++at) {
      if (at->camera == camera) return at->scene;
    }
    lock.unlock();
    const auto reply = client_.request(protocol::Query{0, "scene", camera}, kHubTimeout);
    if (reply) return text_in(*reply, "scene");
    if (reply.error().kind == ErrorKind::invalid) break;
    std::this_thread::sleep_for(Milliseconds(100));
  }
  return "";
}

void Recorder::run(const std::stop_token& stop) {
  std::unique_lock lock(mutex_);
  while (changed_.wait(lock, stop, [this] { return !queue_.empty(); })) {
    protocol::PutEvents batch = queue_.front();
    lock.unlock();
    make_thumbnails(batch.events);
    lock.lock();
    // A stopping gateway tries each batch once, and gives up at the first that fails.
    bool is_settled = false;
    do {
      lock.unlock();
      const auto reply = client_.is_hub_online() ? client_.request(batch, 3 * kHubTimeout)
                                                 : Error{ErrorKind::disconnected, ""};
      is_settled = reply.ok() || reply.error().kind == ErrorKind::invalid || !has_history_;
      lock.lock();
      if (!is_settled) changed_.wait_for(lock, stop, kHubTimeout, [] { return false; });
    } while (!is_settled && !stop.stop_requested());
    if (!is_settled) return;
    queue_.pop_front();
  }
}

}  // namespace hyps::gateway
