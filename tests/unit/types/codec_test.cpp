#include "common/vision/types/codec.hpp"

#include <gmock/gmock.h>

#include <nlohmann/json.hpp>

#include "common/base/json.hpp"

namespace hyps {
namespace {

using nlohmann::json;

std::string copy_of(const std::string& text) {
  const auto result = parse_result(text);
  return result ? to_json_text(*result) : result.error().message;
}

// The order of the keys and the form of the numbers are those of release 0.4.0's workers.
TEST(Codec, WritesAWorkersResultByteForByte) {
  for (
      const char* text :
      {R"({"outputs":[],"top":[{"id":3,"label":"cat","score":0.0001},{"id":0,"label":"","score":null}]})",
       R"({"picture":{"width":9,"height":8},"detections":[{"label":"a","id":1,"score":0.5,)"
       R"("box":[1.0,2.5,3.0,100000.0],"keypoints":[[1.0,2.0],[3.0,4.0,0.25]],)"
       R"("centre":[2.0,3.0],"size":[2.0,1.0],"radians":-0.5,"then":{"m":{"embedding":[1e-06]}}}],)"
       R"("windows":{"grid":"2x1","count":1,"skipped":[[0,0,5,8]]},"known":[[1,1,2,2]],)"
       R"("crops":{"m":{"count":1,"limit":9,"omitted":0}}})",
       R"({"segments":[{"label":"sky","id":2,"area":0.75,)"
       R"("mask":{"box":[0.0,0.0,9.0,8.0],"width":2,"height":2,"runs":[1,3]}}]})",
       R"({"text":"Ä\"","score":1.0})", R"({"outputs":[{"values":[true,null]}]})"}) {
    EXPECT_EQ(copy_of(text), text);
  }
}

TEST(Codec, KeepsTheKeysOfANewerWorkerAtEveryLevel) {
  const std::string text =
      R"({"new": [1, {"a": null}], "picture": {"width": 1, "height": 1, "new": 2},
      "detections": [{"label": "", "id": 0, "score": 1, "box": [0, 0, 1, 1], "new": "3",
        "mask": {"box": [0, 0, 1, 1], "width": 0, "height": 0, "runs": [], "new": 4.5},
        "then": {"m": {"new": false}}}],
      "windows": {"grid": "", "count": 0, "skipped": [], "new": 6},
      "crops": {"m": {"count": 0, "limit": 0, "omitted": 0, "new": {}}}})";
  EXPECT_EQ(parse_json(copy_of(text)), parse_json(text));
}

TEST(Codec, RefusesAMalformedResultAndNamesTheKey) {
  EXPECT_EQ(copy_of(R"({"detections": [{"box": "wide"}]})"), "the result has no valid 'box'");
  std::string many_keys = R"({"detections": [])";
  std::string nested = "{}";
  for (int i = 0; i < 1000; ++i) {
    many_keys += ",\"" + std::to_string(i) + "\":0";
    nested.insert(0, R"({"detections": [{"box": [0, 0, 1, 1], "then": {"m":)").append("}}]}");
  }
  const json too_many{{"detections", json(1001, {{"box", {0, 0, 1, 1}}})}};
  for (const std::string& text : std::vector<std::string>{
           "",
           "7",
           "[]",
           "]]",
           R"({"detections": {}})",
           R"({"detections": [7]})",
           R"({"detections": [{}]})",
           R"({"detections": [{"box": [1, 2, 3]}]})",
           R"({"detections": [{"box": [1, 2, 3, null]}]})",
           R"({"top": [3]})",
           R"({"text": 1})",
           R"({"top": [{"then": 1}]})",
           R"({"top": [{"id": 1e308}]})",
           R"({"top": [{"id": 4294967296}]})",
           R"({"top": [{"keypoints": [2]}]})",
           R"({"crops": {"m": {"count": -1}}})",
           many_keys + "}",
           nested,
           too_many.dump(),
           R"({"a":)" + std::string(99'999, '[') + std::string(99'999, ']') + "}"}) {
    EXPECT_FALSE(parse_result(text)) << text.substr(0, 99);
  }
}

TEST(Codec, ReadsAndWritesEvents) {
  const json events = parse_json(R"([
      {"event": "cross", "id": "a-17", "camera": "street", "track": 6, "label": "car", "score": 0.9,
       "box": [160, 300, 200, 400], "picture": {"width": 640, "height": 360},
       "captured_unix_ms": 1798176000000, "time_s": 12.4, "line": "gate", "direction": "right"},
      {"event": "leave", "id": "1", "track": 1, "label": "open", "score": 0.5, "zone": "yard"}])");
  const CameraEvents read = read_events(events).value();
  for (std::size_t i = 0; i < events.size(); ++i)
    EXPECT_EQ(parse_json(to_json_text(read.at(i))), events[i]);
  json newer = events;
  newer[0]["event"] = "lingers";
  EXPECT_EQ(read_events(newer)->at(0).kind, CameraEvent::Kind::unknown);
  EXPECT_FALSE(read_events(json::array({json::object()})));
}

TEST(Codec, AnAbridgedEventSaysWhichResultsItLacks) {
  CameraEvent event;
  event.then["reader"] = parse_result(R"({"text": "AB123"})").value();
  event.then["reid"] = read_result({{"embedding", std::vector(512, 0.0442)}}).value();
  event.then["long"] = read_result({{"text", std::string(1000, 'x')}}).value();
  const auto within = [&](std::size_t bytes) {
    return parse_json(to_json_text(event, bytes))["then"];
  };
  EXPECT_EQ(to_json_text(event, 10'000), to_json_text(event));
  EXPECT_EQ(within(2000)["long"]["text"], event.then["long"].text);
  EXPECT_EQ(within(500)["reid"], json({{"omitted", true}, {"summary", ""}}));
  EXPECT_EQ(summary_of(read_result(within(500)["long"]).value()), std::string(100, 'x'));
  EXPECT_EQ(within(500)["reader"]["text"], "AB123");
}

TEST(Codec, ReadsAndWritesSnapshots) {
  const std::string text =
      R"({"view": "v", "next_track": 18, "objects": [{"track": 3, "label": "car",
      "score": 0.5, "box": [1, 2, 3, 4], "picture": {"width": 9, "height": 9}, "time_s": 1,
      "captured_unix_ms": 7, "stationary": true, "zones": [null, "yard"]}]})";
  EXPECT_EQ(parse_json(to_json_text(parse_snapshot(text).value())), parse_json(text));
  for (const char* wrong :
       {"", "[]", R"({"view": "", "next_track": 5, "objects": [{"track": 1}]})"}) {
    EXPECT_FALSE(parse_snapshot(wrong)) << wrong;
  }
}

}  // namespace
}  // namespace hyps
