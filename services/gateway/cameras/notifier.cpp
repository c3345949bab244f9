#include "services/gateway/cameras/notifier.hpp"

#include <fmt/format.h>

#include "common/base/digest.hpp"
#include "common/base/printable.hpp"
#include "common/base/text.hpp"
#include "common/vision/types/codec.hpp"
#include "common/vision/types/groups.hpp"
#include "services/gateway/cameras/blanking.hpp"

namespace hyps::gateway {
namespace {

std::string sentence_of(const Camera& camera, const CameraEvent& event) {
  std::string text = event.label;
  if (event.kind == CameraEvent::Kind::cross) {
    text += fmt::format(" crossed {}, going {}", event.line,
                        direction_name(camera, event.line, event.direction));
  } else if (event.kind == CameraEvent::Kind::enter) {
    text += event.zone ? " entered " + *event.zone : " entered";
  }
  for (const auto& [model, result] : event.then) {
    if (const std::string words = summary_of(result); !words.empty()) text += ": " + words;
  }
  constexpr std::size_t kMaxSentenceBytes = 300;
  return printable(text.substr(0, kMaxSentenceBytes));
}

// It is too short to reveal the URL, which is a secret.
std::string webhook_tag(const Camera& camera) {
  return digest_of(webhook_url(camera)).hex().substr(0, 8);
}

}  // namespace

std::string webhook_url(const Camera& camera) {
  return camera.notifications.is_muted ? "" : camera.webhook;
}

std::optional<CameraEvent> parse_camera_event(const std::string& record) {
  auto events = read_events(Json::array({parse_json_or_discard(record)}));
  if (!events) return std::nullopt;
  return std::move(events->front());
}

Notification notification_of(const Camera& camera, const CameraEvent& event) {
  constexpr std::size_t kMaxUnmarkedBytes = 4000;  // The hub refuses more than 4096 with the mark.
  std::string record = to_json_text(event, kMaxUnmarkedBytes);
  record.insert(1, fmt::format(R"("webhook":"{}",)", webhook_tag(camera)));
  const std::string& picture = camera.notifications.picture;
  if (picture == "none" || event.jpeg.empty()) return {event.id, record};
  CameraEvent shown = event;
  shown.jpeg = blanked(event.jpeg, blanks_of(camera));
  return {event.id, record, picture == "small" ? webhook::small_picture(shown) : shown.jpeg};
}

Notification notification_of(const Camera& camera, const reply::CameraState& health,
                             const std::string& id, std::int64_t unix_ms) {
  constexpr std::size_t kMaxProblemBytes = 500;
  return {id, dump({{"event", health.state},
                    {"id", id},
                    {"camera", camera.name},
                    {"label", ""},
                    {"captured_unix_ms", unix_ms},
                    {"problem", printable(health.problem.substr(0, kMaxProblemBytes))},
                    {"webhook", webhook_tag(camera)}})};
}

Result<webhook::Message> message_of(const Camera& camera, const Notification& notification,
                                    std::int64_t unix_ms) {
  constexpr Milliseconds kMaxAge = std::chrono::hours(24);
  constexpr std::size_t kMaxJsonBytes = 2048;  // Servers limit a header's size.
  const Json json = parse_json_or_discard(notification.record);
  if (text_in(json, "webhook") != webhook_tag(camera))
    return invalid("it was changed or muted while events waited");
  if (json.value("captured_unix_ms", unix_ms) < unix_ms - kMaxAge.count())
    return invalid("events waited for more than 24 hours");
  if (json.contains("problem")) {
    const std::string state = text_in(json, "event");
    return webhook::Message{camera.display_name,
                            state == "failed" ? "the camera has failed: " + text_in(json, "problem")
                                              : "the camera is back",
                            "", dump({{"event", state}, {"camera", camera.name}})};
  }
  const auto event = parse_camera_event(notification.record);
  if (!event) return invalid("a stored event is malformed");
  return webhook::Message{camera.display_name, sentence_of(camera, *event), event->id,
                          to_json_text(*event, kMaxJsonBytes),
                          camera.notifications.picture == "none" ? Blob() : notification.jpeg};
}

bool Notifier::on_event(const Camera& camera, const CameraEvent& event, Milliseconds now) {
  constexpr std::size_t kMaxAnnounced = 1000;
  if (event.kind == CameraEvent::Kind::leave || event.kind == CameraEvent::Kind::reject)
    return false;
  const Notifications& wanted = camera.notifications;
  const bool is_known = announced_.contains(event.track);
  if (is_known) announced_[event.track] = now;
  // A new reading has no zone, so it follows its object's message.
  const bool is_in_zones = wanted.zones.empty() ||
                           wanted.zones.contains(lower_case(event.zone.value_or(event.line))) ||
                           (event.kind == CameraEvent::Kind::update && is_known);
  if (!is_in_zones || (wanted.once && is_known) ||
      (!wanted.labels.empty() && !is_chosen_by(wanted.labels, event.label)) ||
      (sent_at_ && std::chrono::duration<double>(now - *sent_at_).count() < wanted.pause_s))
    return false;
  sent_at_ = announced_[event.track] = now;
  if (announced_.size() > kMaxAnnounced)
    announced_.erase(
        std::ranges::min_element(announced_, {}, [](const auto& one) { return one.second; }));
  return true;
}

bool Notifier::on_health(const Camera& camera, const reply::CameraState& health, Milliseconds now) {
  constexpr Milliseconds kMinOutage{10'000};  // A reconnection is not worth a message.
  if (!camera.notifications.outages || health.state != (has_failed_ ? "online" : "failed")) {
    differs_since_.reset();
    return false;
  }
  if (!differs_since_) differs_since_ = now;
  if (now - *differs_since_ < kMinOutage) return false;
  differs_since_.reset();
  has_failed_ = !has_failed_;
  return true;
}

}  // namespace hyps::gateway
