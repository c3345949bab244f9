// Decides which of a camera's events and failures become messages. A pure core.
#pragma once

#include "common/api/replies/replies.hpp"
#include "common/api/settings/camera.hpp"
#include "common/vision/webhook/post.hpp"

namespace hyps::gateway {

class Notifier {
 public:
  std::optional<webhook::Message> on_event(const Camera& camera, const CameraEvent& event,
                                           Milliseconds now);
  // Call it about once a second.
  std::optional<webhook::Message> on_health(const Camera& camera, const reply::CameraState& health,
                                            Milliseconds now);

 private:
  std::map<TrackId, Milliseconds> announced_;  // With the time of each one's latest event.
  std::optional<Milliseconds> sent_at_;
  bool has_failed_ = false;  // As announced.
  std::optional<Milliseconds> differs_since_;
};

}  // namespace hyps::gateway
