// Decides which of a camera's events and failures become messages. A pure core.
#pragma once

#include "common/api/replies/replies.hpp"
#include "common/api/settings/camera.hpp"
#include "common/vision/webhook/post.hpp"

namespace hyps::gateway {

// An event that is due for a webhook.
struct Notification {
  std::string id;
  std::string record;  // The JSON for the history. Its key `webhook` identifies the URL.
  Blob jpeg = {};
};

// It is empty if the camera is muted.
std::string webhook_url(const Camera& camera);
// Adds the picture that the camera's settings ask for, if the event has a frame.
Notification notification_of(const Camera& camera, const CameraEvent& event);
Notification notification_of(const Camera& camera, const reply::CameraState& health,
                             const std::string& id, std::int64_t unix_ms);
// Fails if the notification is malformed, too old, or meant for another URL.
Result<webhook::Message> message_of(const Camera& camera, const Notification& notification,
                                    std::int64_t unix_ms);
std::optional<CameraEvent> parse_camera_event(const std::string& record);

class Notifier {
 public:
  // Both return whether a notification is due. Call the second about once a second.
  bool on_event(const Camera& camera, const CameraEvent& event, Milliseconds now);
  bool on_health(const Camera& camera, const reply::CameraState& health, Milliseconds now);

 private:
  std::map<TrackId, Milliseconds> announced_;  // With the time of each one's latest event.
  std::optional<Milliseconds> sent_at_;
  bool has_failed_ = false;  // As announced.
  std::optional<Milliseconds> differs_since_;
};

}  // namespace hyps::gateway
