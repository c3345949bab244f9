#include "services/gateway/cameras/recorder.hpp"

#include <algorithm>
#include <utility>

#include "common/api/admin/records.hpp"
#include "common/cluster/runtime/process.hpp"
#include "common/vision/image/shrink.hpp"

namespace hyps::gateway {
namespace {

constexpr Milliseconds kHubTimeout{3000};
constexpr std::size_t kMaxWaitingFrames = 16;
constexpr std::size_t kMaxPicturesPerBatch = 20;

// Events of the same frame share its bytes, so each frame is shrunk once.
void make_thumbnails(std::vector<protocol::PutEvents::Event>& events, const Blanks& blanks) {
  constexpr std::int64_t kMaxMemoryBytes = 64 << 20;
  Blob frame;
  Blob thumbnail;
  for (auto& [json, jpeg] : events) {
    if (jpeg.empty()) continue;
    if (jpeg.text().data() != frame.text().data()) {
      frame = jpeg;
      auto small = image::shrink(frame, kEventPictureSide, kMaxMemoryBytes);
      thumbnail = small ? blanked(Blob::of(std::move(*small)), blanks) : Blob();
    }
    jpeg = thumbnail;
  }
}

}  // namespace

Recorder::Recorder(client::Client& client)
    : client_(client), thread_([this](const std::stop_token& stop) { run(stop); }) {}

void Recorder::add(protocol::PutEvents batch, Blanks blanks) {
  const std::lock_guard lock(mutex_);
  std::size_t room = has_pictures_ && added_.size() < kMaxWaitingFrames ? kMaxPicturesPerBatch : 0;
  for (auto& event : batch.events) {
    if (room == 0) event.jpeg = {};
    if (!event.jpeg.empty()) --room;
  }
  added_.push_back({std::move(batch), std::move(blanks)});
  changed_.notify_all();
}

void Recorder::flush() {
  const std::lock_guard lock(mutex_);
  is_flush_wanted_ = true;
  changed_.notify_all();
}

std::string Recorder::problem() const {
  const std::lock_guard lock(mutex_);
  return queue_.problem(runtime::now().steady);
}

std::string Recorder::scene_of(const std::string& camera, const std::stop_token& stop) {
  std::unique_lock lock(mutex_);
  const auto latest = std::ranges::find(added_.rbegin(), added_.rend(), camera,
                                        [](const Added& one) { return one.batch.camera; });
  if (latest != added_.rend()) return latest->batch.scene;
  if (auto scene = queue_.scene_of(camera)) return std::move(*scene);
  lock.unlock();
  // Results matter more than not repeating an event, so this gives up on a slow hub.
  for (int tries = 2; tries > 0 && !stop.stop_requested();) {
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

void Recorder::enqueue_added(Lock& lock) {
  const bool flushes = std::exchange(is_flush_wanted_, false);
  for (std::size_t count = added_.size(); count > 0; --count) {
    auto [batch, blanks] = added_.front();
    lock.unlock();
    make_thumbnails(batch.events, blanks);
    lock.lock();
    queue_.push(std::move(batch), runtime::now().steady);
    added_.pop_front();
  }
  if (flushes) queue_.flush();
}

bool Recorder::send(Lock& lock) {
  lock.unlock();
  const bool is_online = client_.is_hub_online();
  lock.lock();
  if (!is_online) {
    queue_.wait_for_hub(runtime::now().steady);
    return false;
  }
  protocol::PutEvents request = queue_.next_request();
  lock.unlock();
  const auto reply = client_.request(std::move(request), kHubTimeout);
  lock.lock();
  return queue_.finish(reply ? Status() : reply.error(), runtime::now().steady);
}

void Recorder::run(const std::stop_token& stop) {
  Lock lock(mutex_);
  const auto time_left = [this] {
    const Milliseconds now = runtime::now().steady;
    return queue_.due().value_or(now + std::chrono::hours(1)) - now;
  };
  while (!stop.stop_requested()) {
    changed_.wait_for(lock, stop, time_left(),
                      [this] { return !added_.empty() || is_flush_wanted_; });
    enqueue_added(lock);
    if (time_left() <= Milliseconds(0) && !send(lock) && stop.stop_requested()) return;
  }
  // A stopping gateway sends what is left, and gives up at the first failure.
  enqueue_added(lock);
  while (!queue_.empty() && send(lock)) {
  }
}

}  // namespace hyps::gateway
