// The gateway's pure parts. tests/gateway runs the whole service.
#include <gmock/gmock.h>

#include "common/base/random.hpp"
#include "common/vision/types/codec.hpp"
#include "common/vision/video/diagnosis.hpp"
#include "services/gateway/cameras/assignment.hpp"
#include "services/gateway/cameras/monitor.hpp"
#include "services/gateway/http/deepstack.hpp"

namespace hyps::gateway {
namespace {

Camera door() {
  Camera camera;
  camera.name = "door";
  camera.url = "rtsp://camera/stream";
  return camera;
}

Json person_at(double x, double y) {
  Json result = parse_json(R"({"state": "done", "model": "m", "latency_ms": 1,
      "picture": {"width": 100, "height": 100}, "detections": [{"label": "person", "score": 0.5}]})");
  result["detections"][0]["box"] = {x - 5, y - 20, x + 5, y};
  return result;
}

TEST(Camera, ZonesMayBeConcaveAndReachTheBorder) {
  Camera camera = door();
  ASSERT_TRUE(tracking::add_zone(camera.zones, "l=0,0,0.5,0,0.5,0.5,1,0.5,1,1,0,1"));
  const auto count = [&](double x, double y) {
    tracking::Pipeline pipeline({camera});
    pipeline.update(*read_result(person_at(x, y)), {});
    return pipeline.reported().detections.size();
  };
  EXPECT_EQ(count(25, 25), 1U);
  EXPECT_EQ(count(75, 49), 0U);
  EXPECT_EQ(count(75, 51), 1U);
  EXPECT_EQ(count(75, 100), 1U);
}

TEST(Camera, SuggestsAnInputWithLessPadding) {
  const auto advice_for = [](int width, int height, std::vector<std::int64_t> input) {
    Monitor monitor(door(), "g1", {});
    Json result = person_at(50, 50);
    result["picture"] = {{"width", width}, {"height", height}};
    monitor.step(Monitor::Outcome{result, Sampler::Sent()}, Milliseconds(0));
    const auto state = monitor.step(Monitor::Tick{.letterbox = std::move(input)}, Milliseconds(1));
    return parse_json(state.at(0).payload.text()).value("advice", "");
  };
  EXPECT_EQ(advice_for(1280, 720, {1, 3, 640, 640}),
            "44 % of the model's input is padding; deploying it with --fast or --input 1x3x384x640 "
            "is faster");
  EXPECT_THAT(advice_for(480, 640, {1, 3, 416, 416}), testing::EndsWith("1x3x416x320 is faster"));
  EXPECT_EQ(advice_for(1280, 720, {1, 3, 384, 640}), "");
  EXPECT_EQ(advice_for(1280, 1024, {1, 3, 640, 640}), "");
  EXPECT_EQ(advice_for(1280, 720, {}), "");
}

TEST(Camera, RefusesBadDefinitions) {
  EXPECT_TRUE(check(door()));
  for (const char* text : {"", "a", "a=0,0,1,1", "a=0,0,1,1,1", "a=0,0,640,0,0,480",
                           "a=0,0,1,x,1,1", "a=nan", "a=60"}) {
    Camera zoned = door();
    EXPECT_FALSE(tracking::add_zone(zoned.zones, text) && check(zoned)) << text;
    Camera limited = door();
    EXPECT_FALSE(tracking::add_threshold(limited.thresholds, text) && check(limited)) << text;
  }
  for (const char* url : {"", "-i", "concat:a|b", "http://a/\nfile b"}) {
    Camera camera = door();
    camera.url = url;
    EXPECT_FALSE(check(camera)) << url;
  }
}

TEST(Camera, AStoredDeviceKeepsItsFormat) {
  Camera camera = door();
  EXPECT_FALSE(Json(camera).contains("mjpeg")) << "as in a record of 0.3.0";
  EXPECT_FALSE(Json(camera).get<Camera>().asks_for_mjpeg);
  camera.asks_for_mjpeg = true;
  EXPECT_EQ(Json(camera).get<Camera>(), camera);
}

TEST(Camera, UrlsAreShownWithoutSecrets) {
  EXPECT_EQ(video::redacted("rtsp://me:secret@cam:554/a"), "rtsp://cam:554/…");
  for (const char* url :
       {"rtsp://me:a@secret@cam", "rtsp://me:secret/x@cam/a", "http://cam?p=secret",
        "http://cam/?p=a@secret", "rtsp://cam/password=secret"}) {
    EXPECT_THAT(video::redacted(url), testing::Not(testing::HasSubstr("secret")));
  }
}

TEST(Video, LengthComesFromTheLog) {
  const std::string log = "Duration: 00:01:00.50, start\n Video: h264, 9 kb/s, 20 fps, 20 tbr";
  EXPECT_EQ(video::expected_frames(log, 0), 1210U);
  EXPECT_EQ(video::expected_frames(log, 2), 121U);
  EXPECT_EQ(video::expected_frames("Duration: N/A, 20 fps,", 0), 0U);
  EXPECT_EQ(video::expected_frames("", 0), 0U);
}

using Names = std::set<std::string>;

// It has memory for all cameras.
Gateway large_gateway(bool is_on_hub = false, Names cameras = {}) {
  return {true, is_on_hub, std::move(cameras), {.limit_mb = 1000}};
}

TEST(Assignment, SpreadsCamerasOverGatewaysWithFfmpeg) {
  std::map<std::string, Camera> cameras;
  for (const char* name : {"1", "2", "3", "4", "5", "6"}) cameras[name] = door();
  cameras["5"].gateway = cameras["6"].gateway = "a";
  const auto owners = assign(cameras,
                             {{"a", large_gateway()},
                              {"b", large_gateway()},
                              {"c", large_gateway()},
                              {"d", {.memory = {.limit_mb = 1000}}}},
                             {});
  std::map<std::string, int> load;
  for (const auto& owner : owners) ++load[owner.second];
  EXPECT_EQ(load, (std::map<std::string, int>{{"a", 2}, {"b", 2}, {"c", 2}}));
  EXPECT_EQ(owners.at("6"), "a");
}

TEST(Assignment, BalancesMeasuredCostsAndSparesTheHubsMachine) {
  std::map<std::string, Camera> cameras{{"1", door()}, {"2", door()}, {"3", door()}};
  Gateways gateways{{"hub", large_gateway(true)}, {"a", large_gateway()}, {"b", large_gateway()}};
  for (const auto& [name, owner] : assign(cameras, gateways, {})) EXPECT_NE(owner, "hub");
  cameras["4K"] = door();
  gateways["a"].cameras = Names{"1", "4K"};
  gateways["b"].cameras = Names{"2", "3"};
  const Costs costs{{"1", 30}, {"2", 30}, {"3", 35}, {"4K", 900}};
  using Owners = std::map<std::string, std::string>;
  EXPECT_EQ(assign(cameras, gateways, costs),
            (Owners{{"1", "b"}, {"2", "b"}, {"3", "b"}, {"4K", "a"}}));
}

// Each gateway acts on its own, and the others see its heartbeat afterwards.
TEST(Assignment, SettlesFromAnyStateWithOneReaderPerCamera) {
  for (std::uint64_t seed = 1; seed <= 100; ++seed) {
    Random random(seed);
    std::map<std::string, Camera> cameras;
    Costs costs;
    for (std::uint64_t i = 1 + random.below(12); i > 0; --i) {
      cameras[std::to_string(i)] = door();
      costs[std::to_string(i)] = static_cast<int>(random.between(20, 200));
    }
    Gateways gateways;
    for (const std::string id : {"a", "b", "c", "d"}) {
      Names read;
      for (const auto& [name, camera] : cameras) {
        if (random.below(3) == 0) read.insert(name);
      }
      gateways[id] = large_gateway(id == "a", read);
    }
    int changes = 0;
    for (int round = 0; round < 10; ++round) {
      changes = 0;
      for (auto& [id, gateway] : gateways) {
        Names read;
        for (const auto& [name, owner] : assign(cameras, gateways, costs)) {
          if (owner == id) read.insert(name);
        }
        changes += std::exchange(gateway.cameras, read) != read ? 1 : 0;
      }
    }
    EXPECT_EQ(changes, 0) << seed;
    std::size_t readers = 0;
    for (const auto& [id, gateway] : gateways) readers += gateway.cameras.size();
    EXPECT_EQ(readers, cameras.size()) << seed;
  }
}

TEST(Camera, AStoredDefinitionWithoutMotionGatingDoesNotChange) {
  const Json stored = parse_json(R"({"name": "door", "display_name": "Door", "url": "rtsp://c/s",
      "model": "m", "gateway": "", "fps": 5.0, "rotation": 0, "max_side": 1280, "revision": "1",
      "zones": {"z": [[0.0, 0.0], [1.0, 0.0], [1.0, 1.0]]}, "thresholds": {"cat": 0.5}})");
  auto camera = stored.get<Camera>();
  EXPECT_FALSE(camera.motion);
  EXPECT_EQ(Json(camera), stored);
  camera.motion = true;
  camera.sensitivity = 0.9;
  EXPECT_EQ(Json(camera).get<Camera>(), camera);
  camera.sensitivity = 50;
  EXPECT_FALSE(check(camera));
}

class Monitoring : public testing::Test {
 protected:
  void at(int seconds, const Monitor::Event& event) {
    for (const bus::Message& message : monitor_.step(event, std::chrono::seconds(seconds))) {
      if (message.topic.ends_with("/result"))
        results_.push_back(parse_json(message.payload.text()));
      if (!message.topic.ends_with("/state")) continue;
      (message.topic.starts_with("ha/") ? sensors_ : state_) = parse_json(message.payload.text());
    }
  }
  void result_at(int seconds, const Json& result) {
    at(seconds,
       Monitor::Outcome{result, Sampler::Sent{.job = {}, .jpeg = {}, .frame = {1.0 * seconds}}});
  }

  Monitor monitor_{door(), "pi", {"ha", "person", "hub", 30}};
  Json state_;
  Json sensors_;
  std::vector<Json> results_;
};

TEST_F(Monitoring, HoldsALabelForTheStatedTime) {
  Json result = person_at(50, 50);
  result_at(0, result);
  result["detections"].clear();
  for (int second = 1; second < 30; ++second) result_at(second, result);
  EXPECT_EQ(sensors_["labels"].size(), 1U);
  at(30, Monitor::Tick{});
  EXPECT_EQ(sensors_["labels"], Json::array());
  EXPECT_EQ(state_["measured_fps"], 1);
  EXPECT_EQ(state_["age_ms"], 1000);
}

TEST_F(Monitoring, RepeatsAResultOnlyWhileTheClusterConfirmsIt) {
  at(0, Monitor::Frame{0, true});
  EXPECT_EQ(results_.size(), 0U);
  result_at(0, person_at(50, 50));
  for (int second = 1; second <= 60; ++second)
    at(second, Monitor::Frame{second * 1.0, true, second});
  ASSERT_EQ(results_.size(), 32U);
  EXPECT_FALSE(results_[0].contains("reused"));
  EXPECT_EQ(results_[31]["reused"], true);
  EXPECT_EQ(results_[31]["time_s"], 31);
  EXPECT_EQ(results_[31]["captured_unix_ms"], 31);
  EXPECT_EQ(results_[31]["detections"], results_[0]["detections"]);
}

TEST_F(Monitoring, EveryResultHasItsTimesAfterAReconnectOrALongWait) {
  Sampler sampler(door(), "job");
  const auto send_at = [&](int seconds) {
    video::Frame frame{{16, 16, false, Blob::of(std::string(16 * 16 * 3 / 2, 'x'))}, 1.0 * seconds};
    frame.captured_unix_ms = seconds;
    sampler.on_frame(frame, Sampler::Hub::reachable, std::chrono::seconds(seconds));
    return sampler.on_permit(std::chrono::seconds(seconds)).submit.value_or(Sampler::Sent()).job;
  };
  const JobId before_reconnect = send_at(1);
  sampler.reset();
  const JobId slow = send_at(2);
  const JobId latest = send_at(40);
  for (const JobId& job : {before_reconnect, slow, slow, JobId("of-another-reader"), latest}) {
    at(41, Monitor::Outcome{person_at(50, 50), sampler.on_outcome(job, protocol::JobState::done,
                                                                  std::chrono::seconds(41))});
  }
  std::vector<int> times;
  for (const Json& result : results_) {
    times.push_back(result.at("captured_unix_ms"));
    EXPECT_EQ(result.at("time_s"), times.back());
  }
  EXPECT_EQ(times, (std::vector{1, 2, 40}));
}

TEST_F(Monitoring, ReportsMissingAndMalformedResults) {
  at(0, Monitor::Frame{});
  at(30, Monitor::Tick{});
  EXPECT_EQ(state_["state"], "starting");
  at(31, Monitor::Tick{});
  EXPECT_EQ(state_["state"], "failed");
  result_at(32, 7);
  at(32, Monitor::Tick{});
  EXPECT_EQ(state_["problem"], "a worker returned a malformed result: this is not a result");
  result_at(33, person_at(50, 50));
  at(33, Monitor::Tick{});
  EXPECT_EQ(state_["state"], "online");
}

TEST(DeepStack, ReturnsAtMostTwentyPredictions) {
  Json result = person_at(50, 50);
  result["detections"] = Json(30, result["detections"][0]);
  EXPECT_EQ(detection_reply(*read_result(result), 0.5)["predictions"].size(), 20U);
  EXPECT_EQ(detection_reply(*read_result(result), 0.5)["possibly_cut"], true);
}

TEST(DeepStack, MarksACutOnlyIfItMayHaveDroppedAWantedBox) {
  Json result = person_at(50, 50);
  result["detections"][0]["score"] = 0.6;
  result["detections"] = Json(20, result["detections"][0]);
  EXPECT_FALSE(detection_reply(*read_result(result), 0.5).contains("possibly_cut"));
  result["possibly_cut"] = true;
  EXPECT_EQ(detection_reply(*read_result(result), 0.5)["possibly_cut"], true);
  EXPECT_FALSE(detection_reply(*read_result(result), 0.7).contains("possibly_cut"));
}

TEST(DeepStack, PassesOnTheResultsOfSecondModels) {
  Json result = person_at(50, 50);
  result["detections"][0]["then"]["reader"]["text"] = "AB123";
  result["crops"]["reader"] = {{"count", 1}, {"limit", 1}, {"omitted", 2}};
  Json reply = detection_reply(*read_result(result), 0.5);
  EXPECT_EQ(reply["predictions"][0]["then"]["reader"]["text"], "AB123");
  EXPECT_EQ(reply["crops"], result["crops"]);
  EXPECT_FALSE(reply.contains("windows"));
}

TEST(DeepStack, FormsKeepAnyBytesAndRefuseTruncation) {
  const std::string type = "multipart/form-data; boundary=\"xy\"";
  Random random(1);
  for (int round = 0; round < 100; ++round) {
    std::string image(random.below(20), ' ');
    for (char& c : image) c = "\r\n-x"[random.below(5)];
    const Blob body = Blob::of(
        "--xy\r\nContent-Disposition: form-data; filename=a; name=image\r\nContent-Type: "
        "a/b\r\n\r\n" +
        image + "\r\n--xy--");
    EXPECT_EQ(http::parse_form(type, body)->at("image").text(), image);
    EXPECT_FALSE(http::parse_form(type, body.slice(0, random.below(body.size()))));
  }
}

}  // namespace
}  // namespace hyps::gateway
