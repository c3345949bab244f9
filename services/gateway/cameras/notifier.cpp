#include "services/gateway/cameras/notifier.hpp"

#include <fmt/format.h>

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

}  // namespace

std::optional<webhook::Message> Notifier::on_event(const Camera& camera, const CameraEvent& event,
                                                   Milliseconds now) {
  constexpr std::size_t kMaxAnnounced = 1000;
  constexpr std::size_t kMaxJsonBytes = 2048;  // Servers limit a header's size.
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
    return std::nullopt;
  sent_at_ = announced_[event.track] = now;
  if (announced_.size() > kMaxAnnounced)
    announced_.erase(
        std::ranges::min_element(announced_, {}, [](const auto& one) { return one.second; }));
  webhook::Message message{camera.display_name, sentence_of(camera, event), event.id,
                           to_json_text(event, kMaxJsonBytes)};
  if (wanted.picture == "none") return message;
  CameraEvent shown = event;
  shown.jpeg = blanked(event.jpeg, blanks_of(camera));
  message.jpeg = wanted.picture == "small" ? webhook::small_picture(shown) : shown.jpeg;
  return message;
}

std::optional<webhook::Message> Notifier::on_health(const Camera& camera,
                                                    const reply::CameraState& health,
                                                    Milliseconds now) {
  constexpr Milliseconds kMinOutage{10'000};  // A reconnection is not worth a message.
  if (!camera.notifications.outages || health.state != (has_failed_ ? "online" : "failed")) {
    differs_since_.reset();
    return std::nullopt;
  }
  if (!differs_since_) differs_since_ = now;
  if (now - *differs_since_ < kMinOutage) return std::nullopt;
  differs_since_.reset();
  has_failed_ = !has_failed_;
  return webhook::Message{
      camera.display_name,
      has_failed_ ? "the camera has failed: " + printable(health.problem) : "the camera is back",
      "", dump({{"event", health.state}, {"camera", camera.name}})};
}

}  // namespace hyps::gateway
