#include "services/gateway/cameras/notifier.hpp"

#include <gtest/gtest.h>

namespace hyps::gateway {
namespace {

TEST(Notifier, FiltersByLabelZoneVisitAndPause) {
  Camera camera;
  camera.notifications = {.once = true, .labels = {"vehicle"}, .zones = {"drive"}, .pause_s = 10};
  Notifier notifier;
  const auto sends = [&](int second, TrackId track, const char* label, const char* zone) {
    const CameraEvent event{
        .kind = CameraEvent::Kind::enter, .track = track, .label = label, .zone = zone};
    return notifier.on_event(camera, event, std::chrono::seconds(second));
  };
  EXPECT_FALSE(sends(0, 1, "person", "Drive"));
  EXPECT_FALSE(sends(1, 2, "car", "road"));
  EXPECT_TRUE(sends(2, 2, "car", "Drive"));
  EXPECT_FALSE(sends(11, 3, "bus", "Drive"));
  EXPECT_FALSE(sends(12, 2, "car", "Drive"));
  EXPECT_TRUE(sends(13, 3, "bus", "Drive"));
}

TEST(Notifier, ReportsALongOutageAndItsEndOnce) {
  Camera camera;
  camera.notifications.outages = true;
  Notifier notifier;
  std::map<int, std::string> sent;
  for (int second = 0; second < 100; ++second) {
    const bool fails = second < 5 || (second >= 20 && second < 60 && second != 40);
    const reply::CameraState health{fails ? "failed" : "online", "frozen"};
    if (!notifier.on_health(camera, health, std::chrono::seconds(second))) continue;
    sent[second] = message_of(camera, notification_of(camera, health, "id", 0), 0)->sentence;
  }
  EXPECT_EQ(sent,
            (decltype(sent){{30, "the camera has failed: frozen"}, {70, "the camera is back"}}));
}

TEST(Notifier, ANotificationIsOnlyForItsUrlAndForADay) {
  constexpr std::int64_t kDayMs = 86'400'000;
  Camera camera;
  camera.webhook = "http://127.0.0.1/first";
  CameraEvent event{.kind = CameraEvent::Kind::enter, .id = "a", .track = 1, .label = "cat"};
  event.sighting.times.captured_unix_ms = 1;
  const Notification due = notification_of(camera, event);
  const auto message = message_of(camera, due, kDayMs + 1);
  ASSERT_TRUE(message.ok());
  EXPECT_EQ(message->sentence, "cat entered");
  EXPECT_EQ(message->event.find("webhook"), std::string::npos);
  EXPECT_FALSE(message_of(camera, due, kDayMs + 2).ok());
  camera.notifications.is_muted = true;
  EXPECT_FALSE(message_of(camera, due, 0).ok());
  camera.notifications.is_muted = false;
  camera.webhook = "http://127.0.0.1/second";
  EXPECT_FALSE(message_of(camera, due, 0).ok());
}

}  // namespace
}  // namespace hyps::gateway
