// A camera whose model has windows and a second model.
#include <gmock/gmock.h>

#include "services/gateway/cameras/monitor.hpp"

namespace hyps::gateway {
namespace {

using testing::ElementsAre;
using testing::IsEmpty;

// Frames have 400 x 200 pixels and two windows. Objects are white squares, named by their left
// edge.
class WindowedCamera : public testing::Test {
 protected:
  static constexpr int kSide = 20;
  static constexpr int kTop = 100;

  void SetUp() override { start(""); }
  void start(const std::string& zone, bool has_motion = true) {
    Camera camera;
    camera.name = "yard";
    camera.motion = has_motion;
    camera.confirm = 3;
    ASSERT_TRUE(zone.empty() || tracking::add_zone(camera.zones, zone));
    sampler_ = std::make_unique<Sampler>(camera, "job");
    monitor_ = std::make_unique<Monitor>(camera, "pi", home_assistant::Settings());
  }

  // Returns the job, if the frame is sent.
  std::optional<Sampler::Sent> capture(const std::vector<int>& objects) {
    now_ += Milliseconds(200);
    video::Frame frame{{400, 200, false, {}}};
    std::string bytes(frame.image.size(), 'P');
    for (const int x : objects) {
      for (int y = kTop; y < kTop + kSide; ++y) std::fill_n(&bytes[y * 400 + x], kSide, '\xeb');
    }
    frame.image.bytes = Blob::of(std::move(bytes));
    frame.captured_s = static_cast<double>(now_.count()) / 1000;
    frame.captured_unix_ms = now_.count();
    sampler_->set_focus(monitor_->focus(frame.captured_s));
    const auto effects =
        sampler_->on_frame(frame, Sampler::Hub::reachable, now_, monitor_->needs_frames());
    step(Monitor::Frame{0, effects.reuse, now_.count(), frame.captured_s});
    return sampler_->on_permit(now_).submit;
  }

  // Does what the cluster would. The whole image shows only the objects in `coarse_`.
  void compute(const Sampler::Sent& sent, const std::vector<int>& objects) {
    const regions::Hints hints = sent.hints;
    Json result = parse_json(R"({"state": "done", "picture": {"width": 400, "height": 200},
        "detections": [], "windows": {"skipped": []}, "crops": {"reader": {}}})");
    std::map<int, int> shifts;  // How far each detected object's box is moved.
    for (const int x : coarse_) shifts[x] = 4;
    for (const int left : {0, 180}) {
      const auto is_inside = [&](const image::Rect& area) {
        return area.x < left + 220 && area.x + area.width > left;
      };
      if (hints.areas && std::ranges::none_of(*hints.areas, is_inside)) {
        result["windows"]["skipped"].push_back({left, 0, left + 220, 200});
        continue;
      }
      ++runs_[left == 0 ? 0 : 1];
      for (const int x : objects) {
        if (x >= left && x + kSide <= left + 220) shifts[x] = 0;
      }
    }
    result["windows"]["count"] = 2 - result["windows"]["skipped"].size();
    for (const auto& [left, shift] : shifts) {
      const int x = left + shift;
      Json found{{"label", "car"}, {"score", 0.9}, {"box", {x, kTop, x + kSide, kTop + kSide}}};
      const auto is_known = [x](const auto& known) { return std::abs(known.x - x) < kSide; };
      if (std::ranges::none_of(hints.known, is_known)) {
        found["then"] = then_;
        ++crops_;
      }
      result["detections"].push_back(found);
    }
    sampler_->on_outcome(sent.job, protocol::JobState::done, now_);
    step(Monitor::Outcome{result, sent});
  }

  void show(const std::vector<int>& objects, int frames = 1) {
    for (int i = 0; i < frames; ++i) {
      if (const auto sent = capture(objects)) compute(*sent, objects);
    }
  }
  // Another object moves to and fro in the right window.
  void show_with_traffic(std::vector<int> objects, int frames) {
    objects.push_back(0);
    for (int i = 0; i < frames; ++i) {
      objects.back() = 300 + 5 * std::abs(++steps_ % 20 - 10);
      show(objects);
    }
  }

  void step(const Monitor::Event& event) {
    for (const bus::Message& message : monitor_->step(event, now_)) {
      const Json json = parse_json(message.payload.text());
      if (message.topic.ends_with("/result")) result_ = json;
      if (!message.topic.ends_with("/events")) continue;
      events_.push_back(json.value("event", "") + " " + json.at("track").dump());
      event_ = json;
    }
  }
  Json detection_of(int track) const {
    for (const Json& found : result_.at("detections")) {
      if (found.at("track") == track) return found;
    }
    return Json::object();
  }

  std::unique_ptr<Sampler> sampler_;
  std::unique_ptr<Monitor> monitor_;
  Milliseconds now_ = std::chrono::hours(1);
  std::vector<int> coarse_;
  Json then_ = parse_json(R"({"reader": {"text": "AB123", "score": 0.9}})");
  std::array<int, 2> runs_{};
  int crops_ = 0;
  int steps_ = 0;
  Json result_;
  Json event_;
  std::vector<std::string> events_;
};

TEST_F(WindowedCamera, AParkedObjectStaysWhileItsWindowRunsOnlyForRefreshes) {
  show({50}, 25);
  runs_ = {};
  int held = 0;
  for (int i = 0; i < 350; ++i) {
    if (i == 100) coarse_ = {50};
    show_with_traffic({50}, 1);
    ASSERT_EQ(result_["detections"].size(), 2U) << i;
    ASSERT_EQ(detection_of(1)["box"][0], 50);
    ASSERT_EQ(detection_of(1)["then"], then_);
    held += detection_of(1).contains("reused") ? 1 : 0;
  }
  EXPECT_THAT(runs_, ElementsAre(10, 350));
  EXPECT_EQ(held, 340);
  EXPECT_THAT(events_, ElementsAre("enter 1", "enter 2"));
  EXPECT_EQ(crops_, 6);

  coarse_ = {};
  const auto seen_ms = now_.count();
  show_with_traffic({}, 310);
  EXPECT_EQ(events_.back(), "leave 1");
  EXPECT_EQ(event_["captured_unix_ms"], seen_ms);
  EXPECT_EQ(event_["then"], then_);
}

TEST_F(WindowedCamera, AnUnconfirmedTrackKeepsItsWindowActive) {
  show_with_traffic({}, 5);
  show_with_traffic({50}, 3);
  EXPECT_THAT(events_, ElementsAre("enter 1", "enter 2"));
  EXPECT_EQ(event_["then"], then_);
}

TEST_F(WindowedCamera, AHeldDetectionIsNoHit) {
  show({});
  const auto first = capture({50});
  ASSERT_TRUE(first);
  compute(*first, {50});
  for (int i = 0; i < 5; ++i) {
    step(Monitor::Outcome{parse_json(R"({"state": "done", "picture": {"width": 400, "height": 200},
        "detections": [], "windows": {"count": 1, "skipped": [[0, 0, 220, 200]]}})"),
                          Sampler::Sent{{}, {}, {0, 0}, {first->frame.captured_s + 0.2 * i}}});
  }
  EXPECT_EQ(detection_of(1)["reused"], true);
  EXPECT_THAT(events_, IsEmpty());
}

TEST_F(WindowedCamera, AChangeCountsAgainstEveryFrameThatMayGetTheLastResult) {
  show({});
  const auto appeared = capture({50});
  const auto vanished = capture({});
  ASSERT_TRUE(appeared && vanished);
  compute(*appeared, {50});
  compute(*vanished, {});
  EXPECT_THAT(result_["detections"], IsEmpty());

  show({}, 10);
  const auto lost = capture({50});
  const auto next = capture({50, 300});
  ASSERT_TRUE(lost && next);
  sampler_->on_outcome(lost->job, protocol::JobState::superseded, now_);
  compute(*next, {50, 300});
  EXPECT_EQ(result_["detections"].size(), 2U);
}

TEST_F(WindowedCamera, ASupersededRefreshIsRepeated) {
  show({});
  std::optional<Sampler::Sent> refresh;
  while (!refresh) refresh = capture({});
  sampler_->on_outcome(refresh->job, protocol::JobState::superseded, now_);
  show({300});
  EXPECT_THAT(runs_, ElementsAre(2, 2));
}

TEST_F(WindowedCamera, AWindowOutsideTheZonesRunsOnlyForTheFirstFrame) {
  for (const bool has_motion : {true, false}) {
    start("right=0.7,0,1,0,1,1,0.7,1", has_motion);
    runs_ = {};
    for (int i = 0; i < 50; ++i) show_with_traffic({20 + i}, 1);
    EXPECT_THAT(runs_, ElementsAre(1, 50));
    EXPECT_EQ(result_["detections"].size(), 1U);
  }
}

TEST_F(WindowedCamera, AnotherDeploymentGetsNewCrops) {
  step(Monitor::Tick{.deployment = "first"});
  show_with_traffic({}, 10);
  step(Monitor::Tick{});
  step(Monitor::Tick{.deployment = "first"});
  show_with_traffic({}, 10);
  EXPECT_EQ(crops_, 3);
  then_ = parse_json(R"({"colour": {"top": [{"id": 0, "label": "red", "score": 0.9}]}})");
  step(Monitor::Tick{.deployment = "second"});
  show_with_traffic({}, 10);
  EXPECT_EQ(crops_, 6);
  EXPECT_EQ(detection_of(1)["then"], then_);
}

TEST_F(WindowedCamera, OnlyTheLiveEventHasALargeEmbedding) {
  then_["reid"]["embedding"] = std::vector(2048, 0.0221);
  show({50}, 3);
  EXPECT_EQ(event_["then"], then_);
  const auto history = monitor_->take_history().value_or(protocol::PutEvents());
  ASSERT_EQ(history.events.size(), 1U);
  const Json stored = parse_json(history.events[0].json)["then"];
  EXPECT_EQ(stored["reid"]["omitted"], true);
  EXPECT_EQ(stored["reader"], then_["reader"]);
  EXPECT_LT(history.scene.size(), 300U);
}

TEST(LargeFrames, FollowTheGatewaysLoadTheHubsLimitAndTheUsersChoice) {
  constexpr std::int64_t kBytes = 16 << 20;
  Camera camera;
  EXPECT_EQ(large_frame_side(camera, 3, kBytes), 4096);
  EXPECT_EQ(large_frame_side(camera, 12, kBytes), 1920);
  EXPECT_EQ(large_frame_side(camera, 13, kBytes), 1280);
  EXPECT_EQ(large_frame_side(camera, 1, 4 << 20), 2048);
  camera.max_side = 640;
  EXPECT_EQ(large_frame_side(camera, 1, kBytes), 640);
  camera = {};
  camera.has_fixed_size = true;
  EXPECT_EQ(large_frame_side(Json(camera).get<Camera>(), 1, kBytes), 1280);
}

TEST(Motion, ASmallerChangeCountsWithMoreWindows) {
  const Thumbnail before{100, 100, std::vector<std::uint8_t>(10'000)};
  Thumbnail after = before;
  std::fill_n(after.cells.begin(), 5, 200);
  EXPECT_FALSE(has_changed({}, before, after));
  EXPECT_TRUE(has_changed({}, before, after, 6));
}

}  // namespace
}  // namespace hyps::gateway
