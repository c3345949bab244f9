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
    return notifier.on_event(camera, event, std::chrono::seconds(second)).has_value();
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
    const auto message = notifier.on_health(camera, {fails ? "failed" : "online", "frozen"},
                                            std::chrono::seconds(second));
    if (message) sent[second] = message->sentence;
  }
  EXPECT_EQ(sent,
            (decltype(sent){{30, "the camera has failed: frozen"}, {70, "the camera is back"}}));
}

}  // namespace
}  // namespace hyps::gateway
