#include "services/gateway/cameras/webhook.hpp"

#include <utility>

#include "common/base/encoding.hpp"
#include "common/cluster/runtime/log.hpp"
#include "common/cluster/runtime/process.hpp"
#include "common/vision/webhook/curl.hpp"

namespace hyps::gateway {
namespace {

constexpr Milliseconds kBacklogTimeout{2000};

}  // namespace

Webhook::Webhook(client::Client& client, Camera camera)
    : client_(client),
      url_(webhook_url(camera)),
      camera_(std::move(camera)),
      thread_([this](const std::stop_token& stop) { run(stop); }) {}

void Webhook::set_camera(Camera camera) {
  const std::lock_guard lock(mutex_);
  camera_ = std::move(camera);
}

bool Webhook::mark(std::vector<protocol::PutEvents::Event>& events) {
  if (url_.empty()) return false;
  const std::lock_guard lock(mutex_);
  const Milliseconds now = runtime::now().steady;
  bool has_marked = false;
  for (auto& [json, frame] : events) {
    auto event = parse_camera_event(json);
    if (!event || !notifier_.on_event(camera_, *event, now)) continue;
    event->jpeg = frame;
    Notification notification = notification_of(camera_, *event);
    json = notification.record;
    queue_.push(std::move(notification), now);
    changed_.notify_all();
    has_marked = true;
  }
  return has_marked;
}

std::optional<std::string> Webhook::on_health(const reply::CameraState& health) {
  const std::lock_guard lock(mutex_);
  const auto now = runtime::now();
  if (url_.empty() || !notifier_.on_health(camera_, health, now.steady)) return std::nullopt;
  const Notification outage = notification_of(camera_, health, client::random_name(), now.unix_ms);
  queue_.push(outage, now.steady);
  changed_.notify_all();
  return outage.record;
}

std::string Webhook::problem() const {
  const std::lock_guard lock(mutex_);
  return queue_.problem(runtime::now().steady);
}

std::optional<WebhookQueue::Backlog> Webhook::ask_hub(Lock& lock) {
  const std::string& finished = queue_.unacknowledged();
  const protocol::Query query{0, "notifications",
                              camera_.name + (finished.empty() ? "" : "/" + finished)};
  std::optional<WebhookQueue::Backlog> backlog;
  lock.unlock();
  if (client_.is_hub_online()) {
    if (const auto reply = client_.request(query, kBacklogTimeout); reply && reply->is_object()) {
      backlog = WebhookQueue::Backlog{.waiting = reply->value("waiting", 0U),
                                      .lost = reply->value("lost", 0U)};
      if (const std::string record = text_in(*reply, "event"); !record.empty())
        backlog->oldest = Notification{text_in(parse_json_or_discard(record), "id"), record};
    }
  }
  lock.lock();
  return backlog;
}

Blob Webhook::stored_picture(const Camera& camera, const Notification& notification) {
  auto event = parse_camera_event(notification.record);
  if (!event || parse_json(notification.record).value("picture_bytes", 0U) == 0) return {};
  const auto reply =
      client_.request(protocol::Query{0, "event_picture", event->id}, kBacklogTimeout);
  if (!reply) return {};
  event->jpeg = Blob::of(from_base64(text_in(*reply, "jpeg")));
  return notification_of(camera, *event).jpeg;
}

void Webhook::deliver(const Notification& notification, Lock& lock, const std::stop_token& stop) {
  const Camera camera = camera_;
  auto message = message_of(camera, notification, runtime::now().unix_ms);
  if (!message) {
    runtime::log_warn("webhook.dropped",
                      {{"camera", camera.name}, {"why", message.error().message}});
    return queue_.drop(message.error().message, runtime::now().steady);
  }
  const bool wants_picture = camera.notifications.picture != "none" && !queue_.is_picture_refused();
  lock.unlock();
  if (!wants_picture) {
    message->jpeg = {};
  } else if (message->jpeg.empty()) {
    message->jpeg = stored_picture(camera, notification);
  }
  const webhook::Post post = post_of(std::move(*message), camera.notifications.format, url_);
  const Status status = webhook::send(post, stop);
  lock.lock();
  // A request that was cancelled stays pending, whatever its error.
  if (status || !stop.stop_requested())
    queue_.finish(status, post.without_picture != nullptr, runtime::now().steady);
}

void Webhook::run(const std::stop_token& stop) {
  constexpr Milliseconds kLateEventTime{10'000};  // For an earlier feed's events to be stored.
  const Milliseconds started_at = runtime::now().steady;
  Lock lock(mutex_);
  while (!stop.stop_requested()) {
    if (const Milliseconds due = queue_.due(); runtime::now().steady < due) {
      changed_.wait_for(lock, stop, due - runtime::now().steady,
                        [&] { return queue_.due() < due; });
      continue;
    }
    const auto backlog = ask_hub(lock);
    const bool is_idle = backlog && backlog->waiting == 0 && backlog->lost == 0;
    if (url_.empty() && is_idle && runtime::now().steady > started_at + kLateEventTime) return;
    if (const auto next = queue_.next(backlog, runtime::now().steady)) deliver(*next, lock, stop);
  }
  if (!queue_.unacknowledged().empty()) ask_hub(lock);
}

}  // namespace hyps::gateway
