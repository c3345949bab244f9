#include "common/vision/tracking/tracker.hpp"

#include <gmock/gmock.h>

#include "common/base/random.hpp"
#include "common/vision/tracking/rules.hpp"

namespace hyps::tracking {
namespace {

using testing::HasSubstr;

TEST(Tracker, StaysWithinItsLimitsOnNoise) {
  Tracker tracker(1);
  Random random(1);
  std::size_t most = 0;
  for (int frame = 0; frame < 60; ++frame) {
    std::vector<Observation> noise;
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

TEST(Rules, AnErrorNamesTheZoneOrLine) {
  const auto error_of = [](const char* zone, const char* line) {
    Zones zones;
    Lines lines;
    Status status = add_zone(zones, zone);
    if (status) status = add_line(lines, line);
    if (status) status = check({zones, lines});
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

TEST(Rules, OnlyMustNameWhatTheModelKnows) {
  const auto accepts = [](const char* text, const std::vector<std::string>& labels) {
    Rules rules;
    return set_only(rules.only, text) && check_only(rules, labels);
  };
  EXPECT_TRUE(accepts("Person, vehicle,animal", {"motorbike"}));
  EXPECT_TRUE(accepts("tabby cat", {"tabby, Tabby Cat"}));
  EXPECT_TRUE(accepts("0,17", {}));
  for (const char* text : {",", "person,persn", "vehicle,animal", "person\x1b"}) {
    EXPECT_FALSE(accepts(text, {"person"})) << text;
  }
  EXPECT_FALSE(accepts("person", {}));
}

}  // namespace
}  // namespace hyps::tracking
