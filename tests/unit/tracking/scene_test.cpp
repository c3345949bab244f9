#include "common/vision/tracking/scene.hpp"

#include <gmock/gmock.h>

#include "common/base/random.hpp"

namespace hyps::tracking {
namespace {

using nlohmann::json;
using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;

// A box of 40 x 100 pixels whose foot is at (x, y), in an image of 1000 x 500.
json object(const char* label, double x, double score = 0.9, double y = 400) {
  return {{"label", label}, {"score", score}, {"box", {x - 20, y - 100, x + 20, y}}};
}
json person(double x, double score = 0.9) { return object("person", x, score); }

class Watching : public testing::Test {
 protected:
  void start(Scene::Options options) { scene_ = std::make_unique<Scene>(std::move(options)); }
  void restart(Scene::Options options = {}) {
    start(std::move(options));
    scene_->restore(snapshot_);
    now_s_ = skipped_s_ = 0;
  }
  json show_result(json result) {
    result["time_s"] = now_s_ += period_s_;
    note(scene_->update(result, now_s_, skipped_s_));
    return result;
  }
  json show(const std::vector<json>& found, int frames = 1) {
    json result;
    for (int i = 0; i < frames; ++i) {
      result =
          show_result({{"detections", found}, {"picture", {{"width", 1000}, {"height", 500}}}});
    }
    return result["detections"];
  }
  void hold(double seconds) {
    for (const double end_s = now_s_ + seconds; now_s_ < end_s;) {
      skipped_s_ = now_s_ += period_s_;
      note(scene_->hold({{"time_s", now_s_}}, now_s_));
    }
  }
  // 40 pixels per frame, so that consecutive boxes do not overlap.
  void walk(int from, int to, const std::vector<json>& others = {}, const char* label = "person") {
    for (int x = from; from < to ? x <= to : x >= to; x += from < to ? 40 : -40) {
      auto found = others;
      found.push_back(object(label, x));
      show(found);
    }
  }
  void note(const Scene::Events& events) {
    for (const json& event : events) {
      std::string text = event.value("event", "") + " " + event.value("label", "") + " " +
                         event.at("track").dump();
      for (const char* key : {"zone", "line", "direction"}) {
        if (event.contains(key)) text += " " + event.value(key, "");
      }
      events_.push_back(text);
      latest_ = event;
    }
    snapshot_ = scene_->take_snapshot().value_or(snapshot_);
  }
  std::vector<std::string> events() { return std::exchange(events_, {}); }

  const Lines gate_{{"gate", {{{0.5, 0.5}, {0.5, 1}}}}};
  const Zones halves_{{"left", {{0, 0}, {0.5, 0}, {0.5, 1}, {0, 1}}},
                      {"right", {{0.5, 0}, {1, 0}, {1, 1}, {0.5, 1}}}};
  std::unique_ptr<Scene> scene_ = std::make_unique<Scene>(Scene::Options());
  double period_s_ = 0.5;
  double now_s_ = 0;
  double skipped_s_ = 0;
  std::vector<std::string> events_;
  json latest_;
  std::string snapshot_;
};

TEST_F(Watching, AnObjectEntersAtItsThirdFrameAndLeavesWhereItWasLastSeen) {
  EXPECT_EQ(show({person(100)})[0].value("track", 0), 1);
  EXPECT_FALSE(show({person(140)})[0].contains("track_label"));
  EXPECT_THAT(events(), IsEmpty());
  EXPECT_TRUE(scene_->needs_frames());
  EXPECT_EQ(show({person(180)})[0]["track_label"], "person");
  EXPECT_EQ(latest_, json::parse(R"({"event": "enter", "id": "1", "track": 1, "label": "person",
      "score": 0.9, "box": [160, 300, 200, 400], "picture": {"width": 1000, "height": 500},
      "time_s": 1.5})"));
  EXPECT_FALSE(scene_->needs_frames());
  walk(220, 900);
  EXPECT_EQ(scene_->counts(), (Scene::Counts{{"person", 1}}));
  const double seen_s = now_s_;
  show({}, 2);
  hold(2);
  EXPECT_THAT(events(), ElementsAre("enter person 1", "leave person 1"));
  EXPECT_EQ(latest_["time_s"], seen_s);
  EXPECT_THAT(scene_->counts(), IsEmpty());
}

TEST_F(Watching, ABurstOrAHeldResultConfirmsNothing) {
  show({object("dog", 100)}, 2);
  hold(20);
  show({}, 10);
  EXPECT_THAT(events(), IsEmpty());
  EXPECT_FALSE(scene_->needs_frames());
}

TEST_F(Watching, OneConfidentHitIsEnoughBelowOneFramePerSecond) {
  period_s_ = 2;
  show({person(100), object("dog", 800, 0.4)});
  show({});
  EXPECT_THAT(events(), ElementsAre("enter person 1")) << "the second frame shows the rate";
  show({object("car", 500, 0.9, 150)});
  EXPECT_THAT(events(), ElementsAre("leave person 1", "enter car 3"));
}

TEST_F(Watching, FramesThatMotionGatingSavesDoNotCountAsALowRate) {
  show({});
  hold(6);
  show({person(100)});
  skipped_s_ = now_s_ += 2;
  show({}, 3);
  EXPECT_THAT(events(), IsEmpty());
}

TEST_F(Watching, AnObjectHasOneLabelByVote) {
  for (int frame = 0; frame < 40; ++frame) {
    const json found =
        show(frame % 3 == 0 ? std::vector{object("truck", 300, 0.6)}
                            : std::vector{object("car", 300), object("bus", 301, 0.4)});
    for (const json& one : found) EXPECT_EQ(one["track"], 1);
  }
  EXPECT_THAT(events(), ElementsAre("enter car 1"));
}

TEST_F(Watching, AClearlyWrongLabelIsCorrected) {
  show({object("cat", 300, 0.4)}, 3);
  show({person(300)}, 3);
  EXPECT_THAT(events(), ElementsAre("enter cat 1", "leave cat 1", "enter person 1"));
}

TEST_F(Watching, APersonInFrontOfAChairIsNotThatChair) {
  show({object("chair", 300)}, 100);
  show({person(315)}, 3);
  EXPECT_THAT(events(), ElementsAre("enter chair 1", "enter person 2"));
}

TEST_F(Watching, APersonWhoIsMissedWhileStartingToWalkKeepsTheTrack) {
  show({person(300)}, 40);
  show({});
  walk(360, 900);
  EXPECT_THAT(events(), ElementsAre("enter person 1"));
}

TEST_F(Watching, NothingCrossesALineDuringALongGap) {
  start({.lines = gate_});
  walk(380, 460);
  now_s_ += 30;
  walk(700, 820);
  EXPECT_THAT(events(), testing::Not(testing::Contains(HasSubstr("cross"))));
}

TEST_F(Watching, WhereARestoredObjectWasDoesNotCountAsASide) {
  walk(380, 460);
  restart({.lines = gate_});
  show({});
  EXPECT_EQ(show({person(540)})[0]["track"], 1);
  walk(560, 700);
  EXPECT_THAT(events(), ElementsAre("enter person 1"));
}

TEST_F(Watching, TheObjectsOfAnotherViewLeaveWithTheFirstFrame) {
  show({object("car", 300)}, 10);
  restart({.view = "another camera"});
  show({object("car", 300)});
  EXPECT_EQ(latest_["time_s"], now_s_);
  show({object("car", 300)}, 2);
  EXPECT_THAT(events(), ElementsAre("enter car 1", "leave car 1", "enter car 2"));
}

TEST_F(Watching, AWeakDetectionOnlyContinuesATrackForAMinute) {
  start({.is_weak = [](const json& found) { return found["score"] < 0.5; }});
  EXPECT_FALSE(show({person(100, 0.4)}, 5)[0].contains("track"));
  show({person(100)}, 3);
  show({person(100, 0.4)}, 100);
  EXPECT_THAT(events(), ElementsAre("enter person 1"));
  show({person(100, 0.4)}, 200);
  EXPECT_THAT(events(), ElementsAre("leave person 1"));
}

TEST_F(Watching, AParkedCarIsAnnouncedOnceWhileOthersPassAndHideIt) {
  const json parked = object("car", 500);
  show({parked}, 60);
  walk(100, 420, {parked}, "car");
  walk(460, 900, {}, "car");
  show({}, 2);
  EXPECT_FALSE(scene_->needs_frames());
  hold(14);
  show({parked});
  walk(900, 560, {parked}, "car");
  show({parked, object("car", 560)}, 20);
  EXPECT_THAT(events(), ElementsAre("enter car 1", "enter car 2", "leave car 2", "enter car 3"));
  EXPECT_EQ(scene_->counts(), (Scene::Counts{{"car", 2}}));
}

TEST_F(Watching, PeopleWhoPassEachOtherKeepTheirTracks) {
  start({.lines = gate_});
  for (int step = 0; step < 15; ++step) show({person(210 + 40 * step), person(780 - 40 * step)});
  EXPECT_THAT(events(), testing::UnorderedElementsAre("enter person 1", "enter person 2",
                                                      "cross person 1 gate right",
                                                      "cross person 2 gate left"));
}

TEST_F(Watching, JitterOnABorderCountsOnce) {
  start({.zones = halves_, .lines = gate_});
  walk(340, 500);
  Random random(1);
  for (int i = 0; i < 200; ++i) show({person(492 + static_cast<double>(random.below(17)))});
  walk(540, 700);
  EXPECT_THAT(events(),
              testing::UnorderedElementsAre("enter person 1 left", "enter person 1 right",
                                            "leave person 1 left", "cross person 1 gate right"));
  EXPECT_THAT(scene_->counts("left"), IsEmpty());
  EXPECT_EQ(scene_->counts("right"), (Scene::Counts{{"person", 1}}));
}

TEST_F(Watching, ACrossingBeforeConfirmationCountsButOneBesideTheLineDoesNot) {
  start({.lines = gate_});
  for (const double x : {480, 520, 560}) show({person(x), object("bird", x, 0.9, 150)});
  EXPECT_THAT(events(), ElementsAre("enter person 1", "cross person 1 gate right", "enter bird 2"));
}

TEST_F(Watching, ADirectionDoesNotDependOnHowTheLineWasDrawn) {
  start({.lines = {{"a", {{{0, 0.5}, {1, 0.6}}}}, {"b", {{{1, 0.6}, {0, 0.5}}}}}});
  for (int y = 150; y < 450; y += 30) show({object("car", 500, 0.9, y)});
  EXPECT_THAT(events(), ElementsAre("enter car 1", "cross car 1 a down", "cross car 1 b down"));
}

TEST_F(Watching, ARestoredSceneAnnouncesOnlyWhatHasChanged) {
  walk(100, 300, {}, "car");
  show({object("car", 300)}, 10);
  walk(900, 700, {object("car", 300)});
  EXPECT_THAT(events(), ElementsAre("enter car 1", "enter person 2"));
  restart();
  show({}, 10);
  show({object("car", 302), object("dog", 600)}, 3);
  EXPECT_THAT(events(), ElementsAre("leave person 2", "enter dog 3"));
  restart({.zones = halves_});
  show({object("car", 300), object("dog", 600)});
  EXPECT_THAT(events(),
              ElementsAre("leave car 1", "enter car 1 left", "leave dog 3", "enter dog 3 right"));
}

TEST_F(Watching, AMalformedSnapshotOrResultChangesNothing) {
  for (const char* text : {"", "[]", R"({"next_track": 5, "objects": [{"track": 1}]})"}) {
    snapshot_ = text;
    restart();
    EXPECT_THROW(show({person(100), {{"box", "wide"}}}), json::exception);
    EXPECT_EQ(show({person(100)})[0]["track"], 1);
  }
}

TEST_F(Watching, AClassifiersBestClassIsAnObjectWithoutABox) {
  for (const char* label : {"open", "closed", "closed", "closed", "open", "closed", "open", "open",
                            "open", "open", "open", "open"}) {
    show_result({{"top", {{{"label", label}, {"score", 0.9}}}}});
  }
  EXPECT_THAT(events(), ElementsAre("enter closed 2", "enter open 3", "leave closed 2"));
  EXPECT_FALSE(latest_.contains("box"));
}

TEST_F(Watching, AtTheEndOfAVideoOnlyUnseenObjectsLeave) {
  show({person(100), person(800)}, 3);
  show({person(100)});
  note(scene_->finish());
  EXPECT_THAT(events(), ElementsAre("enter person 1", "enter person 2", "leave person 2"));
}

TEST(Tracker, StaysWithinItsLimitsOnNoise) {
  Tracker tracker(1);
  Random random(1);
  std::size_t most = 0;
  for (int frame = 0; frame < 60; ++frame) {
    std::vector<Detection> noise;
    for (int i = 0; i < 50; ++i) {
      const auto x = static_cast<double>(i == 0 ? 0 : random.below(1'000'000));
      noise.push_back({{x, 0, x + 1, 1}, std::to_string(random.below(50)), 0.5});
    }
    tracker.update(noise, frame / 10.0);
    most = std::max(most, tracker.tracks().size());
    ASSERT_LE(tracker.tracks().front().votes.size(), 8);
  }
  EXPECT_EQ(most, Tracker::kMaxTracks);
}

TEST(Regions, AnErrorNamesTheZoneOrLine) {
  const auto error_of = [](const char* zone, const char* line) {
    Zones zones;
    Lines lines;
    Status status = add_zone(zones, zone);
    if (status) status = add_line(lines, line);
    if (status) status = check(zones, lines);
    return status ? "" : status.error().message;
  };
  EXPECT_EQ(error_of("yard=0,0,1,0,1,1", "gate=0,0,1,1"), "");
  EXPECT_THAT(error_of("yard=0,0,1,0", "gate=0,0,1,1"),
              HasSubstr("the zone 'yard' needs at least three"));
  for (const char* line : {"gate=0.5,0.5,0.5,0.5", "gate=0,0,1,2", "gate=0,0,1,nan", "gate=0,0,1",
                           "gate=0,0,1,1,1,0", "gate"}) {
    EXPECT_THAT(error_of("yard=0,0,1,0,1,1", line), HasSubstr("gate")) << line;
  }
}

}  // namespace
}  // namespace hyps::tracking
