// Cameras in Home Assistant: what it is told, by the keys of its documentation (integrations/mqtt,
// "Device discovery payload").
#include <gmock/gmock.h>

#include <algorithm>
#include <utility>

#include "common/base/json.hpp"
#include "world.hpp"

namespace hyps::hub {
namespace {

using nlohmann::json;
using testing::AllOf;
using testing::HasSubstr;
using testing::Not;

constexpr const char* kDog = R"({"detections": [
    {"label": "dog", "id": 16, "score": 0.8, "box": [1, 2, 3, 4]},
    {"label": "cat", "id": 15, "score": 0.7, "box": [1, 2, 3, 4]},
    {"label": "cat", "id": 15, "score": 0.6, "box": [1, 2, 3, 4]},
    {"label": "person", "id": 0, "score": 0.5, "box": [1, 2, 3, 4]}]})";
constexpr const char* kNobody = R"({"detections": []})";
constexpr const char* kTabby = R"({"top": [{"label": "tabby, tabby cat", "id": 281, "score": 0.9},
                                           {"label": "person", "id": 0, "score": 0.1}]})";

class HomeAssistant : public testing::Test {
 protected:
  explicit HomeAssistant(const std::string& prefix = "homeassistant") : w(config(prefix)) {}
  static Config config(const std::string& prefix) {
    Config c = counted_config();
    c.id = "hub1";
    c.home_assistant = prefix;
    c.home_assistant_labels = "person , tabby cat,\"}} {%";
    return c;
  }
  void SetUp() override {
    w.add_worker("w1", true);
    w.deploy();
    w.beat();
    w.run_dry();
    w.workers.at("w1").lie = [this](const Blob& right) {
      return right.text().starts_with("{") ? Blob::copy_of(std::string_view(report_)) : right;
    };
  }
  // Answered to somebody else, as any camera's pictures may be.
  void film(const std::string& source, const std::string& report) {
    report_ = report;
    const std::string job = "job" + std::to_string(++jobs_);
    w.step(UserInput{ModelName("net"), Blob::copy_of(job), job, "my/answers", {}, source});
    w.settle();
  }
  static bool is_of_cluster(const Publish& message) {
    home_assistant::Settings settings;
    settings.prefix = "homeassistant";
    return message.topic.starts_with(topic_of(settings, home_assistant::cluster_device(), ""));
  }
  // What the broker keeps of what it was told since.
  std::map<std::string, std::string> kept() {
    for (const Publish& e : std::exchange(w.published, {})) {
      if (!e.topic.starts_with("homeassistant/")) continue;
      EXPECT_TRUE(e.retained);
      if (e.topic.ends_with("/availability") || e.topic.ends_with("/connected")) {
        availability_[e.topic] = e.payload;
        continue;
      }
      if (is_of_cluster(e)) {
        cluster_[e.topic.substr(e.topic.rfind('/') + 1)] = parse_json(e.payload);
        continue;
      }
      broker_.erase(e.topic);
      if (!e.payload.empty()) broker_[e.topic] = e.payload;
    }
    return broker_;
  }
  // As it is told; null: it is not.
  json device(const std::string& name) {
    for (const auto& [topic, payload] : kept()) {
      if (!topic.ends_with("/config")) continue;
      json found = parse_json(payload);
      if (found["device"]["name"] == name) return found;
    }
    return nullptr;
  }
  json state(const std::string& name) {
    const json told = device(name);
    return told.is_null() ? told : parse_json(kept().at(told["state_topic"]));
  }
  void remove_model() { w.request(protocol::Remove{9, ModelName("net")}); }

  World w;
  std::map<std::string, std::string> broker_;
  std::map<std::string, std::string> availability_;
  std::string report_;
  json cluster_;  // The messages about the cluster's own device.
  int jobs_ = 0;
};

TEST_F(HomeAssistant, IsToldOfACameraAsItsDocumentationSays) {
  EXPECT_TRUE(kept().empty()) << "no camera has sent anything";
  film("front.door", kDog);
  ASSERT_EQ(kept().size(), 2U);
  const std::string topic = kept().begin()->first;
  EXPECT_THAT(topic, testing::MatchesRegex("homeassistant/device/[a-zA-Z0-9_-]+/config"));
  const json told = device("net front.door");
  // No others may be at the root.
  for (const auto& [key, value] : told.items()) {
    EXPECT_THAT(key, testing::AnyOf("device", "origin", "components", "availability",
                                    "availability_mode", "state_topic"));
  }
  EXPECT_TRUE(told["device"]["identifiers"].is_string());
  EXPECT_EQ(told["origin"]["name"], "hyps");
  EXPECT_EQ(told["availability"][0]["topic"], "hyps/hub/hub1/status");
  EXPECT_EQ(availability_.at(told["availability"][1]["topic"]), "online");
  EXPECT_EQ(availability_.at(told["availability"][2]["topic"]), "1");
  EXPECT_EQ(told["components"].size(), 4U);
  std::set<std::string> ids;
  for (const auto& [id, component] : told["components"].items()) {
    EXPECT_THAT(id, Not(HasSubstr(" ")));
    EXPECT_THAT(component["platform"], testing::AnyOf("sensor", "binary_sensor"));
    EXPECT_TRUE(component["name"].is_string());
    EXPECT_TRUE(ids.insert(component["unique_id"]).second);
  }
  const json& answer = told["components"]["answer"];
  EXPECT_EQ(answer["platform"], "sensor");
  EXPECT_EQ(answer["value_template"], "{{ value_json.answer[:255] }}");
  EXPECT_EQ(answer["json_attributes_topic"], told["state_topic"]);
  EXPECT_THAT(told["components"].dump(),
              AllOf(HasSubstr(R"({{ 'ON' if \"person\" | lower in value_json.labels)"),
                    HasSubstr(R"({{ 'ON' if \"\\\"}} {%\" | lower in value_json.labels)")));
}

TEST_F(HomeAssistant, HasTheLastAnswerOfEachCamera) {
  film("door", kDog);
  film("yard", kTabby);
  film("", kNobody);
  EXPECT_EQ(state("net door")["answer"], "dog");
  EXPECT_EQ(state("net door")["score"], 0.8);
  EXPECT_EQ(state("net door")["labels"], json({"cat", "dog", "person"}));
  EXPECT_EQ(state("net door")["detections"].size(), 3U) << "the short answer";
  EXPECT_EQ(state("net yard")["answer"], "tabby, tabby cat");
  EXPECT_EQ(state("net yard")["labels"], json({"tabby", "tabby cat"})) << "of the best class";
  EXPECT_EQ(state("net")["answer"], "nothing");
  EXPECT_EQ(state("net")["labels"], json::array());
  film("door", kNobody);
  EXPECT_EQ(state("net door")["answer"], "nothing");
  EXPECT_EQ(state("net yard")["job"], "job2");
  EXPECT_EQ(kept().size(), 6U);
}

TEST_F(HomeAssistant, ShowsNumbersWhereThereAreNoLabels) {
  film("door", R"({"top": [{"label": "", "id": 7, "score": 0.9}]})");
  EXPECT_EQ(state("net door")["answer"], "7");
}

TEST_F(HomeAssistant, IsNotToldOfAnswersThatFindNothingByTheirKind) {
  for (const char* report : {R"({"outputs": []})", R"({"top": "no list"})"}) film("door", report);
  EXPECT_TRUE(kept().empty());
  for (const char* report : {R"({"top": []})", R"({"top": [7]})", R"({"detections": [{}, [], 1]})",
                             R"({"top": [{"label": 7, "id": "x", "score": []}]})"}) {
    film("door", report);  // of a model that lies, and breaks nothing
  }
}

TEST_F(HomeAssistant, IsToldAnewWhenItOrTheBrokerHasBegun) {
  film("door", kDog);
  const auto before = kept();
  broker_.clear();
  w.step(ForeignMessage{"homeassistant/status", Blob::copy_of("offline")});
  w.step(ForeignMessage{"homeassistant/else", Blob::copy_of("online")});
  EXPECT_TRUE(kept().empty());
  w.step(ForeignMessage{"homeassistant/status", Blob::copy_of("online")});
  EXPECT_EQ(kept(), before);
  broker_.clear();
  w.step(BusDisconnected{});
  w.step(BusConnected{});
  EXPECT_EQ(kept(), before);
}

TEST_F(HomeAssistant, HasASensorForTheClusterAndForEachWorker) {
  w.add_worker("w2", true);
  w.pass(3000);
  kept();
  EXPECT_EQ(cluster_["config"]["components"].size(), 3U);
  EXPECT_EQ(cluster_["state"].dump(), R"({"faults":[],"workers":{"w1":"","w2":""}})");
  w.kill_worker("w2");
  w.pass(3000);
  kept();
  EXPECT_EQ(cluster_["state"]["workers"]["w2"], "offline");
  EXPECT_EQ(cluster_["state"]["faults"].dump(), R"(["1 worker is offline"])");
  const json before = std::exchange(cluster_, {});
  w.step(ForeignMessage{"homeassistant/status", Blob::copy_of("online")});
  w.pass(3000);
  kept();
  EXPECT_EQ(cluster_, before);
}

TEST_F(HomeAssistant, IsToldTheSameByAHubThatWasStartedAnew) {
  film("door", kDog);
  film("door", kTabby);
  const auto before = kept();
  broker_.clear();
  w.crash_hub();
  w.start_hub();
  EXPECT_EQ(kept(), before);
  remove_model();
  EXPECT_TRUE(kept().empty());
  w.crash_hub(1000);
  w.start_hub();
  EXPECT_TRUE(kept().empty());
}

TEST_F(HomeAssistant, ForgetsTheCamerasOfAModelThatIsRemoved) {
  film("door", kDog);
  EXPECT_EQ(kept().size(), 2U);
  remove_model();
  EXPECT_TRUE(kept().empty());
}

TEST_F(HomeAssistant, ForgetsThemLaterWhereTheBrokerIsAway) {
  film("door", kDog);
  EXPECT_EQ(kept().size(), 2U);
  w.step(BusDisconnected{});
  remove_model();
  EXPECT_EQ(kept().size(), 2U);
  w.crash_hub(1000);
  w.start_hub();
  EXPECT_TRUE(kept().empty());
}

TEST_F(HomeAssistant, RemembersABoundedNumberOfCameras) {
  for (int i = 0; i < 40; ++i) film("source" + std::to_string(i), kDog);
  EXPECT_EQ(kept().size(), 2U * 32);
  film("source1", kNobody);
  EXPECT_EQ(state("net source1")["answer"], "nothing") << "known ones go on";
  const auto full = [](const Log& log) { return log.event == "home_assistant.full"; };
  EXPECT_EQ(std::count_if(w.logs.begin(), w.logs.end(), full), 8);
}

class HomeAssistantPictures : public HomeAssistant {
 protected:
  void SetUp() override {
    HomeAssistant::SetUp();
    w.config.show_pictures = true;
    restart();
  }
  void restart() {
    w.crash_hub(1000);
    w.start_hub();
    w.settle();
  }
  // What is made small next, and told.
  std::string shrink() {
    for (int i = 0; i < 20 && w.shrinking.empty(); ++i) w.advance(100);
    if (w.shrinking.empty()) return "";
    std::string file(std::exchange(w.shrinking, {}).at(0).text());
    w.step(PictureShrunk{"small " + file});
    return file;
  }
  std::string picture(const std::string& name) {
    const json image = device(name)["components"].value("picture", json::object());
    EXPECT_EQ(image.value("platform", ""), "image");
    EXPECT_EQ(image.value("content_type", ""), "image/jpeg");
    const auto told = kept();
    const auto found = told.find(image.value("image_topic", ""));
    return found == told.end() ? "" : found->second;
  }
};

TEST_F(HomeAssistantPictures, AreTheLastOfEachCameraInTurn) {
  film("door", kDog);
  w.advance(1000);
  ASSERT_EQ(w.shrinking.size(), 1U) << "being made small";
  film("door", kNobody);
  film("yard", kDog);
  film("door", kDog);
  w.step(PictureShrunk{std::string("small job1")});
  EXPECT_EQ(picture("net door"), "small job1");
  w.shrinking.clear();
  EXPECT_EQ(shrink(), "job4");
  EXPECT_EQ(shrink(), "job3");
  EXPECT_EQ(shrink(), "") << "each once";
  EXPECT_EQ(picture("net door"), "small job4");
  EXPECT_EQ(picture("net yard"), "small job3");
}

TEST_F(HomeAssistantPictures, OfAnAlertAreNotReplacedByALaterEmptyFrame) {
  film("door", kNobody);
  EXPECT_EQ(shrink(), "job1");
  film("door", kDog);
  film("door", kDog);
  film("door", kNobody);
  EXPECT_EQ(shrink(), "job2");
  EXPECT_EQ(shrink(), "job4");
  EXPECT_EQ(shrink(), "");
}

TEST_F(HomeAssistantPictures, AreLeftOutWhereTheyAreNoPicturesOrNotKept) {
  film("door", kDog);
  w.advance(1000);
  film("door", kTabby);
  w.step(DiskFree{1000, 1LL << 40});  // the reserve is reached: feature maps go
  w.step(PictureShrunk{Error{ErrorKind::invalid, "no picture"}});
  w.shrinking.clear();
  EXPECT_EQ(shrink(), "");
  EXPECT_EQ(picture("net door"), "");
}

TEST_F(HomeAssistantPictures, GoWhenTheyAreNotToBeShownAnyMore) {
  film("door", kDog);
  EXPECT_EQ(shrink(), "job1");
  EXPECT_EQ(picture("net door"), "small job1");
  w.config.show_pictures = false;
  restart();
  EXPECT_EQ(kept().size(), 2U);
  EXPECT_EQ(shrink(), "");
}

TEST_F(HomeAssistantPictures, GoWithTheModelThoughOneIsBeingMade) {
  film("door", kDog);
  w.advance(1000);
  remove_model();
  w.step(PictureShrunk{std::string("small")});
  EXPECT_TRUE(kept().empty());
}

TEST_F(HomeAssistantPictures, OfAQuietSourceOutlastThoseOfABusyOne) {
  w.config.keep_finished_jobs = 20;
  restart();
  film("quiet", kDog);
  for (int i = 0; i < 40; ++i) film("busy", kDog);
  EXPECT_EQ(w.query("pictures")["pictures"][1]["job"], "job1");
  EXPECT_EQ(w.query("jobs")["jobs"].size(), 21U);
}

TEST_F(HomeAssistant, TurnsSensorsOffAndKeepsThemOffAfterARestart) {
  film("door", kDog);
  w.advance(29'000);
  EXPECT_EQ(state("net door")["labels"].size(), 3U);
  w.advance(2000);
  EXPECT_EQ(state("net door")["labels"], json::array());
  w.crash_hub(1000);
  w.start_hub();
  EXPECT_EQ(state("net door")["labels"], json::array());
}

TEST_F(HomeAssistant, GetsNoStateForEachFrameOfAnUnchangedScene) {
  for (const Milliseconds end = w.now.steady + Milliseconds(15'000); w.now.steady < end;) {
    film("door", kDog);
    w.advance(100);
    w.beat();
  }
  ASSERT_GT(jobs_, 50);
  const auto is_state = [](const Publish& one) {
    return one.topic.ends_with("/state") && !is_of_cluster(one);
  };
  EXPECT_EQ(std::ranges::count_if(w.published, is_state), 2);
  w.advance(10'000);
  EXPECT_EQ(state("net door")["job"], "job" + std::to_string(jobs_));
}

TEST_F(HomeAssistant, AdviceAboutALabelEndsWithTheModel) {
  const auto advice = [this] { return w.query("status")["advice"].dump(); };
  film("door", kDog);
  w.advance(100);
  EXPECT_THAT(advice(), HasSubstr("no label 'person'"));
  remove_model();
  EXPECT_THAT(advice(), Not(HasSubstr("no label")));
}

class CustomPrefix : public HomeAssistant {
 protected:
  CustomPrefix() : HomeAssistant("house/ha") {}
};

TEST_F(CustomPrefix, HearsBothBirthTopicsAndTellsGatewaysOfItsOwn) {
  film("door", kDog);
  const auto is_config = [](const Publish& one) { return one.topic.ends_with("/config"); };
  for (const char* topic : {"homeassistant/status", "house/ha/status"}) {
    EXPECT_EQ(w.query("records")["home_assistant_births"], 0);
    w.published.clear();
    w.step(ForeignMessage{topic, Blob::copy_of("online")});
    EXPECT_EQ(std::ranges::count_if(w.published, is_config), 1) << topic;
  }
  EXPECT_EQ(w.query("records")["home_assistant_births"], 1);
}

class NoHomeAssistant : public HomeAssistant {
 protected:
  NoHomeAssistant() : HomeAssistant("") {}
};

TEST_F(NoHomeAssistant, IsToldNothing) {
  EXPECT_TRUE(Config().home_assistant.empty());
  film("door", kDog);
  w.step(ForeignMessage{"/status", Blob::copy_of("online")});
  EXPECT_TRUE(kept().empty());
}

TEST(HomeAssistantPrefix, IsATopicOfItsOwn) {
  Config config;
  for (const char* right : {"", "homeassistant", "home/ha"}) {
    config.home_assistant = right;
    EXPECT_TRUE(check(config).ok()) << right;
  }
  for (const char* wrong : {"homeassistant/", "/ha", "ha/#", "+", "$SYS", "hyps", "hyps/ha"}) {
    config.home_assistant = wrong;
    EXPECT_FALSE(check(config).ok()) << wrong;
  }
}

}  // namespace
}  // namespace hyps::hub
