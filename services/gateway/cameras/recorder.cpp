#include "services/gateway/cameras/recorder.hpp"

#include "common/image/shrink.hpp"
#include "common/runtime/process.hpp"
#include "services/gateway/records.hpp"

namespace hyps::gateway {
namespace {

constexpr Milliseconds kHubTimeout{3000};
constexpr Milliseconds kRetryPause{1000};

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
  queue_.push(std::move(batch), has_pictures_, runtime::now().steady);
  changed_.notify_all();
}

std::string Recorder::problem() const {
  const std::lock_guard lock(mutex_);
  return queue_.problem(runtime::now().steady);
}

std::string Recorder::scene_of(const std::string& camera, const std::stop_token& stop) {
  std::unique_lock lock(mutex_);
  if (auto scene = queue_.scene_of(camera)) return std::move(*scene);
  lock.unlock();
  // Results matter more than not repeating an event, so this gives up on a slow hub.
  for (int tries = 2; tries > 0 && has_history_ && !stop.stop_requested();) {
    if (!client_.is_hub_online()) {
      std::this_thread::sleep_for(Milliseconds(100));
    } else if (const auto reply =
                   client_.request(protocol::Query{0, "scene", camera}, kHubTimeout)) {
      return text_in(*reply, "scene");
    } else {
      --tries;
    }
  }
  return "";
}

bool Recorder::send(protocol::PutEvents& batch) {
  if (!has_history_) return true;
  if (!client_.is_hub_online()) return false;
  const auto reply = client_.request(batch, kHubTimeout);
  if (reply) return true;
  if (reply.error().kind == ErrorKind::invalid) {
    const std::lock_guard lock(mutex_);
    queue_.note_loss(batch, reply.error().message, runtime::now().steady);
    return true;
  }
  if (reply.error().kind == ErrorKind::io) {  // The hub may have room for the events alone.
    for (auto& event : batch.events) event.jpeg = {};
  }
  return false;
}

void Recorder::run(const std::stop_token& stop) {
  std::unique_lock lock(mutex_);
  // A stopping gateway sends what is left, and gives up at the first failure.
  while (changed_.wait(lock, stop, [this] { return !queue_.empty(); })) {
    protocol::PutEvents batch = queue_.front();
    lock.unlock();
    make_thumbnails(batch.events);
    while (!send(batch)) {
      std::unique_lock pause(mutex_);
      changed_.wait_for(pause, stop, kRetryPause, [] { return false; });
      if (stop.stop_requested()) return;
    }
    lock.lock();
    queue_.pop();
  }
}

}  // namespace hyps::gateway
