#include "common/vision/tracking/readings.hpp"

#include <gmock/gmock.h>

#include "common/base/json.hpp"

namespace hyps::tracking {
namespace {

using nlohmann::json;

constexpr Box kCar{100, 100, 200, 150};

json plate(const std::string& text, double score) {
  return {{"reader", {{"text", text}, {"score", score}}}};
}

TEST(Readings, TextAndClassesWinByVote) {
  Readings readings;
  EXPECT_TRUE(readings.best(kCar).is_null());
  const auto add = [&](const char* text, const char* colour, double score) {
    json then = plate(text, score);
    then["colour"]["top"].push_back({{"label", colour}, {"score", score}});
    readings.add(then, kCar, 0.9, {});
  };
  add("AB123", "red", 0.6);
  add("A8123", "pink", 0.9);
  add("AB123", "red", 0.7);
  for (int i = 0; i < 3; ++i) readings.add(plate("", 1), kCar, 0.9, {});
  EXPECT_EQ(readings.best(kCar)["reader"], plate("AB123", 0.7)["reader"]);
  EXPECT_EQ(summary_of(readings.best(kCar)["colour"]), "red");
  for (int i = 0; i < 100; ++i) readings.add(plate(std::to_string(i), 0.5), kCar, 0.9, {});
  EXPECT_EQ(readings.best(kCar)["reader"]["text"], "AB123") << "it is never the one to be evicted";
}

TEST(Readings, TheLargestCropGivesTheEmbedding) {
  Readings readings;
  for (const double side : {10.0, 30.0, 20.0}) {
    readings.add({{"reid", {{"embedding", json::array({side})}}}}, {0, 0, side, side}, 0.9, {});
  }
  EXPECT_EQ(readings.best(kCar)["reid"]["embedding"][0], 30);
}

TEST(Readings, ThreeSufficeUntilTheObjectHasGrown) {
  Readings readings;
  for (int i = 0; i < 3; ++i) {
    EXPECT_FALSE(readings.suffice(kCar));
    readings.add(plate("far", 0.4), kCar, 0.9, {});
  }
  EXPECT_TRUE(readings.suffice({0, 0, 140, 50}));
  const Box near{0, 0, 200, 100};
  EXPECT_FALSE(readings.suffice(near));
  readings.add(plate("near", 0.9), near, 0.9, {});
  EXPECT_TRUE(readings.suffice(near));
  EXPECT_EQ(readings.best(near)["reader"]["text"], "near");
}

TEST(Readings, AnObjectWaitsTenFramesForAModelThatReachedItsLimit) {
  Readings readings;
  for (int i = 0; i < 10; ++i) {
    EXPECT_FALSE(readings.suffice(kCar));
    readings.add(plate("AB123", 1), kCar, 0.9, {{"colour", {{"omitted", 1}}}});
  }
  EXPECT_TRUE(readings.suffice(kCar));
}

TEST(Readings, NestedDetectionsFollowTheirObject) {
  Readings readings;
  readings.add(parse_json(R"({"plates": {"detections": [{"label": "plate", "score": 0.8,
      "box": [110, 120, 130, 130], "keypoints": [[110, 120, 0.5]], "centre": [120, 125],
      "size": [20, 10], "mask": {"box": [110, 120, 130, 130], "runs": [0, 4]},
      "then": {"reader": {"text": "AB123", "score": 0.9}}}]}})"),
               kCar, 0.9, {});
  const json moved = readings.best({400, 0, 600, 100})["plates"];
  EXPECT_EQ(moved["detections"][0], parse_json(R"({"label": "plate", "score": 0.8,
      "box": [420, 40, 460, 60], "keypoints": [[420, 40, 0.5]], "centre": [440, 50],
      "size": [40, 20], "mask": {"box": [420, 40, 460, 60], "runs": [0, 4]},
      "then": {"reader": {"text": "AB123", "score": 0.9}}})"));
  EXPECT_EQ(summary_of(moved), "AB123");
}

TEST(Readings, MalformedResultsArePassedOn) {
  for (const char* text : {"7", "[]", R"({"top": [3], "score": "x", "text": 1, "box": ["a"]})",
                           R"({"detections": [null, {"then": 1, "keypoints": 2, "mask": []}]})"}) {
    Readings readings;
    const json then{{"model", parse_json(text)}};
    readings.add(then, kCar, 0.9, parse_json(text));
    EXPECT_EQ(readings.best({0, 0, 1, 1}), then);
  }
}

TEST(Readings, AnAbridgedEventSaysWhichResultsItLacks) {
  json event{{"event", "enter"}, {"then", plate("AB123", 0.9)}};
  event["then"]["reid"]["embedding"] = std::vector(512, 0.0442);
  event["then"]["long"]["text"] = std::string(1000, 'x');
  EXPECT_EQ(abridged(event, 10'000), event);
  EXPECT_EQ(abridged(event, 2000)["then"]["long"], event["then"]["long"]);
  const json then = abridged(event, 500)["then"];
  EXPECT_EQ(then["reid"], json({{"omitted", true}, {"summary", ""}}));
  EXPECT_EQ(summary_of(then["long"]), std::string(100, 'x'));
  EXPECT_EQ(then["reader"]["text"], "AB123");
}

}  // namespace
}  // namespace hyps::tracking
