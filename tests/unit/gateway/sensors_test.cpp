// The state machine behind the Home Assistant sensors of the gateway and the hub.
#include "common/vision/home_assistant/sensors.hpp"

#include <gmock/gmock.h>

#include "common/base/json.hpp"
#include "common/vision/types/codec.hpp"
#include "services/gateway/cameras/monitor.hpp"

namespace hyps::home_assistant {
namespace {

using nlohmann::json;
using testing::ElementsAre;

ImageResult result_with(const std::vector<std::string>& labels) {
  ImageResult result;
  result.kind = ImageResult::Kind::boxes;
  for (const std::string& label : labels) result.detections.push_back({.label = label});
  return result;
}

TEST(SensorState, HasTheTextOfAReader) {
  EXPECT_EQ(state_of(*parse_result(R"({"job": "j", "text": "AB1", "score": 0.5})")),
            parse_json(R"({"answer": "AB1", "labels": [], "job": "j", "score": 0.5})"));
  EXPECT_EQ(state_of(*parse_result(R"({"text": ""})"))["answer"], "nothing");
}

TEST(SensorState, HasAClassifiersProbabilityAndTheMarkOfACut) {
  const json dog = state_of(*parse_result(R"({"top": [{"score": -0.1, "probability": 0.4}]})"));
  EXPECT_EQ(dog["score"], -0.1);
  EXPECT_EQ(dog["probability"], 0.4);
  EXPECT_EQ(state_of(*parse_result(R"({"detections": [], "possibly_cut": true})"))["possibly_cut"],
            true);
}

TEST(SensorState, ShortensTheResultsOfSecondModels) {
  const json state = state_of(*parse_result(R"({"top": [{"then": {"a": {"embedding": [1]},
      "b": {"top": [{"mask": {}, "then": {"c": {"text": "AB1"}}}, {}]}}}]})"));
  EXPECT_EQ(state["top"][0]["then"], parse_json(R"({"a": {}, "b": {"top": [
      {"id": 0, "label": "", "score": 0, "then": {"c": {"text": "AB1", "score": 0}}}]}})"));
}

// Gives a device one result per second for `busy_s`, and returns the seconds of its states.
std::vector<int> times_of_states(Sensors::Source source, int expire_s, int busy_s,
                                 const std::function<std::vector<std::string>(int)>& labels_at) {
  Sensors sensors({"ha", "dog", "hub", 30, expire_s}, {"key", "door", "m"}, source);
  std::vector<int> times;
  for (int second = 0; second < 65; ++second) {
    const std::chrono::seconds now(second);
    if (second < busy_s) sensors.add_result(state_of(result_with(labels_at(second))), now);
    if (const auto state = sensors.step(true, now).state) {
      EXPECT_EQ(state->retained, source == Sensors::Source::publisher);
      times.push_back(second);
    }
  }
  return times;
}

std::vector<std::string> always_a_dog(int /*second*/) { return {"dog"}; }
std::vector<std::string> one_dog(int second) {
  return second == 3 ? std::vector<std::string>{"dog"} : std::vector<std::string>();
}

TEST(Sensors, APublisherTurnsOffAtOnceAndACameraLater) {
  EXPECT_THAT(times_of_states(Sensors::Source::publisher, 0, 6, one_dog), ElementsAre(0, 3, 4, 14));
  EXPECT_THAT(times_of_states(Sensors::Source::camera, 0, 6, one_dog),
              ElementsAre(0, 3, 13, 23, 33, 43, 53, 63));
}

TEST(Sensors, ASilentPublisherTurnsOffAndIsNotRefreshed) {
  EXPECT_THAT(times_of_states(Sensors::Source::publisher, 0, 15, always_a_dog),
              ElementsAre(0, 10, 20, 44));
}

TEST(Sensors, ABusyPublisherIsRefreshedBeforeItExpires) {
  EXPECT_THAT(times_of_states(Sensors::Source::publisher, 6, 7, always_a_dog),
              ElementsAre(0, 2, 4, 6, 36));
}

TEST(Sensors, APublishersNewBestLabelIsAChange) {
  const auto labels = [](int second) {
    return second < 2 ? std::vector<std::string>{"dog", "cat"}
                      : std::vector<std::string>{"cat", "dog"};
  };
  EXPECT_THAT(times_of_states(Sensors::Source::publisher, 0, 3, labels), ElementsAre(0, 2, 32));
}

TEST(Sensors, ACamerasPictureIsTheAnalysedFrameOrNone) {
  gateway::Monitor monitor({}, "pi", {"ha", "dog", "hub", 30, 0, true});
  const auto picture_for = [&](const std::vector<std::string>& labels, const char* jpeg) {
    std::string picture = "none";
    json result = parse_json(to_json_text(result_with(labels)));
    result.update({{"state", "done"}, {"picture", {{"width", 9}, {"height", 9}}}});
    const gateway::Monitor::Outcome outcome{result,
                                            gateway::Sampler::Sent{{}, Blob::copy_of(jpeg)}};
    for (const bus::Message& message : monitor.step(outcome, Milliseconds(0))) {
      if (message.topic.ends_with("/picture")) picture = message.payload.text();
    }
    return picture;
  };
  EXPECT_EQ(picture_for({}, "empty"), "empty");
  EXPECT_EQ(picture_for({"dog"}, "with a dog"), "with a dog");
  EXPECT_EQ(picture_for({}, "later"), "none");
  EXPECT_EQ(picture_for({"cat"}, ""), "none");
}

TEST(SensorState, HasAWatchedGroup) {
  EXPECT_THAT(missing_labels("vehicle,animal", {"bus"}), ElementsAre("animal"));
  Sensors sensors({"ha", "Vehicle", "hub", 30}, {"key", "door", "m"}, Sensors::Source::publisher);
  sensors.add_result(state_of(result_with({"bus", "dog"})), {});
  EXPECT_EQ(parse_json(sensors.step(true, {}).state.value_or(Sensors::Message()).payload)["labels"],
            json({"bus", "dog", "vehicle"}));
}

}  // namespace
}  // namespace hyps::home_assistant
