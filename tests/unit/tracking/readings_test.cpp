#include "common/vision/tracking/readings.hpp"

#include <gmock/gmock.h>

#include <nlohmann/json.hpp>
#include <tuple>

#include "common/base/json.hpp"
#include "common/vision/types/codec.hpp"

namespace hyps::tracking {
namespace {

using nlohmann::json;

constexpr Box kCar{100, 100, 200, 150};

SecondResults one(const std::string& model, const json& result) {
  return {{model, read_result(result).value()}};
}
SecondResults plate(const std::string& text, double score) {
  return one("reader", {{"text", text}, {"score", score}});
}

TEST(Readings, AClassVotesWithItsProbability) {
  Readings readings;
  for (const auto& [colour, logit, probability] : {std::tuple("red", -1, 0.9), {"pink", 8, 0.3}}) {
    const json best{{"label", colour}, {"score", logit}, {"probability", probability}};
    readings.add(one("colour", {{"top", json::array({best})}}), kCar, 0.9, {}, 0);
  }
  EXPECT_EQ(summary_of(readings.best(kCar)["colour"]), "red");
}

TEST(Readings, TextAndClassesWinByVote) {
  Readings readings;
  EXPECT_TRUE(readings.best(kCar).empty());
  const auto add = [&](const char* text, const char* colour, double score) {
    SecondResults then = plate(text, score);
    then.merge(one("colour", {{"top", json::array({{{"label", colour}, {"score", score}}})}}));
    readings.add(then, kCar, 0.9, {}, 0);
  };
  add("AB123", "red", 0.6);
  add("A8123", "pink", 0.9);
  add("AB123", "red", 0.7);
  for (int i = 0; i < 3; ++i) readings.add(plate("", 1), kCar, 0.9, {}, 0);
  EXPECT_EQ(to_json_text(readings.best(kCar)["reader"]), R"({"text":"AB123","score":0.7})");
  EXPECT_EQ(summary_of(readings.best(kCar)["colour"]), "red");
  for (int i = 0; i < 100; ++i) readings.add(plate(std::to_string(i), 0.5), kCar, 0.9, {}, 0);
  EXPECT_EQ(readings.best(kCar)["reader"].text, "AB123") << "it is never the one to be evicted";
}

TEST(Readings, TheLargestCropGivesTheEmbedding) {
  Readings readings;
  for (const double side : {10.0, 30.0, 20.0}) {
    readings.add(one("reid", {{"embedding", json::array({side})}}), {0, 0, side, side}, 0.9, {}, 0);
  }
  EXPECT_EQ(readings.best(kCar)["reid"].embedding.at(0), 30);
}

TEST(Readings, ThreeSufficeUntilTheObjectHasGrown) {
  Readings readings;
  for (int i = 0; i < 3; ++i) {
    EXPECT_FALSE(readings.suffice(kCar, 0));
    readings.add(plate("far", 0.4), kCar, 0.9, {}, 0);
  }
  EXPECT_TRUE(readings.suffice({0, 0, 140, 50}, 0));
  const Box near{0, 0, 200, 100};
  EXPECT_FALSE(readings.suffice(near, 0));
  readings.add(plate("near", 0.9), near, 0.9, {}, 0);
  EXPECT_TRUE(readings.suffice(near, 0));
  EXPECT_EQ(readings.best(near)["reader"].text, "near");
}

TEST(Readings, AnObjectWaitsTenFramesForAModelThatReachedItsLimit) {
  Readings readings;
  for (int i = 0; i < 10; ++i) {
    EXPECT_FALSE(readings.suffice(kCar, 0));
    readings.add(plate("AB123", 1), kCar, 0.9, {{"colour", {.omitted = 1}}}, 0);
  }
  EXPECT_TRUE(readings.suffice(kCar, 0));
}

TEST(Readings, NestedDetectionsFollowTheirObject) {
  Readings readings;
  readings.add(one("plates", parse_json(R"({"detections": [{"label": "plate", "score": 0.8,
      "box": [110, 120, 130, 130], "keypoints": [[110, 120, 0.5]], "centre": [120, 125],
      "size": [20, 10], "mask": {"box": [110, 120, 130, 130], "runs": [0, 4]},
      "then": {"reader": {"text": "AB123", "score": 0.9}}}]})")),
               kCar, 0.9, {}, 0);
  const ImageResult moved = readings.best({400, 0, 600, 100})["plates"];
  EXPECT_EQ(parse_json(to_json_text(moved))["detections"][0],
            parse_json(R"({"label": "plate", "id": 0, "score": 0.8,
      "box": [420, 40, 460, 60], "keypoints": [[420, 40, 0.5]], "centre": [440, 50],
      "size": [40, 20], "radians": 0,
      "mask": {"box": [420, 40, 460, 60], "width": 0, "height": 0, "runs": [0, 4]},
      "then": {"reader": {"text": "AB123", "score": 0.9}}})"));
  EXPECT_EQ(summary_of(moved), "AB123");
}

}  // namespace
}  // namespace hyps::tracking
