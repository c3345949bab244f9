// What a camera's events mean for its sensors, its history and its choice of frames.
#include <gmock/gmock.h>

#include "services/gateway/cameras/monitor.hpp"
#include "services/gateway/cameras/sampler.hpp"

namespace hyps::gateway {
namespace {

class CameraEvents : public testing::Test {
 protected:
  static Camera yard() {
    Camera camera;
    camera.name = "yard";
    camera.zones = {{"left", {{0, 0}, {0.5, 0}, {0.5, 1}, {0, 1}}}};
    camera.confirm = 3;
    return camera;
  }
  // The frame's content is its time.
  void show(int ms, const char* label, const char* plate = nullptr) {
    Json result{{"state", "done"},
                {"detections", Json::array()},
                {"picture", {{"width", 100}, {"height", 100}}}};
    if (label != nullptr)
      result["detections"].push_back({{"label", label}, {"score", 0.9}, {"box", {10, 10, 30, 50}}});
    if (plate != nullptr)
      result["detections"][0]["then"]["reader"] = {{"text", plate}, {"score", 0.9}};
    const Monitor::Outcome outcome{
        result, Sampler::Sent{{}, Blob::of(std::to_string(ms)), {0, ms}, {ms / 1000.0}}};
    for (const bus::Message& message : monitor_.step(outcome, Milliseconds(ms))) {
      if (message.topic == "hyps/camera/yard/state") continue;
      latest_[message.topic.substr(message.topic.rfind('/') + 1)] = message.payload.text();
    }
  }
  // Returns the events that the monitor publishes after reading these, which are oldest first.
  std::vector<Json> read_history(const std::vector<Json>& stored) {
    std::vector<Json> events;
    const Monitor::History history{Json(std::vector<Json>(stored.rbegin(), stored.rend()))};
    for (const bus::Message& message : monitor_.step(history, Milliseconds(9000))) {
      if (message.topic.ends_with("/events")) events.push_back(parse_json(message.payload.text()));
    }
    return events;
  }
  static Json of_another_reader(const char* kind, int track, const char* label = "person") {
    return {{"event", kind},  {"id", "b-1"},  {"track", track},         {"label", label},
            {"zone", "left"}, {"score", 0.5}, {"captured_unix_ms", 77}, {"camera", "yard"}};
  }
  Json latest_event() { return parse_json(latest_["events"]); }
  Json sensors() { return parse_json(latest_["state"]); }

  Monitor monitor_{yard(), "pi", {"ha", "Person,dog", "hub", 30, 0, true}, "a-"};
  std::map<std::string, std::string> latest_;  // By the last level of the topic.
};

TEST_F(CameraEvents, OnlyAConfirmedObjectTurnsASensorOnAndIsCounted) {
  show(0, "dog");
  show(200, "person");
  show(400, "person");
  EXPECT_EQ(sensors()["labels"], Json::array());
  EXPECT_EQ(parse_json(latest_["result"])["detections"][0]["label"], "person");
  EXPECT_FALSE(monitor_.take_history());
  show(600, "person");
  show(800, "dog");
  EXPECT_EQ(sensors()["labels"], Json::array({"person"}));
  EXPECT_EQ(sensors()["counts"], Json({{"Person", 1}, {"dog", 0}}));
  EXPECT_EQ(sensors()["zones"]["left"], sensors()["counts"]);
  EXPECT_EQ(latest_["event_picture"], "600");
  const Json event = parse_json(latest_["events"]);
  EXPECT_EQ(event["id"], "a-1");
  EXPECT_EQ(event["camera"], "yard");
  const auto history = monitor_.take_history().value_or(protocol::PutEvents());
  ASSERT_EQ(history.events.size(), 1);
  EXPECT_EQ(history.events[0].json, latest_["events"]);
  for (int ms = 1000; ms <= 3000; ms += 500) show(ms, nullptr);
  EXPECT_EQ(sensors()["counts"]["Person"], 0);
  EXPECT_EQ(sensors()["labels"], Json::array({"person"})) << "it turns off later";
}

TEST_F(CameraEvents, ANewReadingReachesHomeAssistantAtOnce) {
  for (const int ms : {0, 200, 400}) show(ms, "person", "");
  show(600, "person", "AB123");
  EXPECT_EQ(latest_event()["event"], "update");
  EXPECT_EQ(sensors()["detections"][0]["then"]["reader"]["text"], "AB123");
}

TEST_F(CameraEvents, AnObjectThatASlowCameraSawOnceHasItsOwnPicture) {
  show(0, "person");
  show(3000, nullptr);
  EXPECT_EQ(latest_["event_picture"], "0");
  EXPECT_EQ(sensors()["labels"], Json::array({"person"}));
}

TEST_F(CameraEvents, WhatAnotherReaderHasAbandonedLeavesOnce) {
  show(0, nullptr);
  std::vector<Json> stored{of_another_reader("enter", 4), of_another_reader("enter", 5),
                           of_another_reader("leave", 4), of_another_reader("cross", 5)};
  Json leave = of_another_reader("leave", 5);
  leave["id"] = "a-1";
  EXPECT_EQ(Json(read_history(stored)), Json::array({leave}));
  EXPECT_EQ(monitor_.take_history().value_or(protocol::PutEvents()).events.size(), 1);
  EXPECT_TRUE(read_history(stored).empty()) << "the leave has yet to be stored";
  stored.push_back(leave);
  EXPECT_TRUE(read_history(stored).empty());
  for (const int ms : {200, 400, 600}) show(ms, "person");
  EXPECT_EQ(latest_event()["track"], 6);
  EXPECT_TRUE(read_history({of_another_reader("enter", 9), Json::object()}).empty());
}

TEST_F(CameraEvents, TwoReadersMayUseTheSameTrack) {
  for (const int ms : {0, 200, 400}) show(ms, "person");
  std::vector<Json> stored{latest_event(), of_another_reader("enter", 1),
                           of_another_reader("enter", 1, "dog")};
  auto closed = read_history(stored);
  ASSERT_EQ(closed.size(), 1) << "the person is still there";
  EXPECT_EQ(closed[0]["label"], "dog");
  stored.push_back(closed[0]);
  for (int ms = 1000; ms <= 4000; ms += 500) show(ms, nullptr);
  ASSERT_EQ(latest_event()["event"], "leave");
  EXPECT_TRUE(read_history(stored).empty()) << "the leave has yet to be stored";
  stored.insert(stored.end(), {latest_event(), of_another_reader("enter", 1)});
  EXPECT_EQ(read_history(stored).size(), 1) << "it has entered again";
}

TEST_F(CameraEvents, AnUnconfirmedTrackGetsFramesThatShowNoChange) {
  Camera camera = yard();
  camera.motion = true;
  Sampler sampler(camera, "job");
  const video::Frame frame{{16, 16, false, Blob::of(std::string(16 * 16 * 3 / 2, 'x'))}};
  int computed = 0;
  for (int ms = 0; ms < 5000; ms += 200) {
    sampler.on_frame(frame, Sampler::Hub::reachable, Milliseconds(ms), monitor_.needs_frames());
    if (const auto sent = sampler.on_permit(Milliseconds(ms)).submit) {
      sampler.on_outcome(sent->job, protocol::JobState::done, Milliseconds(ms));
      show(ms, "person");
      ++computed;
    }
  }
  EXPECT_EQ(computed, 3);
}

}  // namespace
}  // namespace hyps::gateway
