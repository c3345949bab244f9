#include "services/gateway/cameras/webhook.hpp"

#include "common/cluster/runtime/process.hpp"
#include "common/vision/webhook/curl.hpp"

namespace hyps::gateway {

Webhook::Webhook(std::string url)
    : url_(std::move(url)), thread_([this](const std::stop_token& stop) { run(stop); }) {}

void Webhook::on_event(const Camera& camera, const CameraEvent& event) {
  const std::lock_guard lock(mutex_);
  add(camera, notifier_.on_event(camera, event, runtime::now().steady));
}

void Webhook::on_health(const Camera& camera, const reply::CameraState& health) {
  const std::lock_guard lock(mutex_);
  add(camera, notifier_.on_health(camera, health, runtime::now().steady));
}

void Webhook::add(const Camera& camera, std::optional<webhook::Message> message) {
  if (!message) return;
  queue_.push(post_of(std::move(*message), camera.notifications.format, url_),
              runtime::now().steady);
  changed_.notify_all();
}

std::string Webhook::problem() const {
  const std::lock_guard lock(mutex_);
  return queue_.problem(runtime::now().steady);
}

void Webhook::run(const std::stop_token& stop) {
  std::unique_lock lock(mutex_);
  while (!stop.stop_requested()) {
    std::optional<Post> post;
    changed_.wait_for(lock, stop, Milliseconds(1000), [&] {
      if (!post) post = queue_.next(runtime::now().steady);
      return post.has_value();
    });
    if (!post) continue;
    lock.unlock();
    const Status status = webhook::send(*post, stop);
    lock.lock();
    queue_.finish(status, runtime::now().steady);
  }
}

}  // namespace hyps::gateway
