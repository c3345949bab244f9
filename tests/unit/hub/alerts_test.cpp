// An incident is announced once when it begins, and once when it ends.
#include "common/api/settings/alerts.hpp"

#include <gmock/gmock.h>

#include "common/api/settings/camera.hpp"
#include "world.hpp"

namespace hyps::hub {
namespace {

using nlohmann::json;
using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;
using testing::SizeIs;

class Alert : public testing::Test {
 protected:
  Alert() {
    w.checks_each_step = false;
    for (const char* id : {"w1", "w2", "w3"}) w.add_worker(id, true);
    w.deploy();
    w.pass(1000);
  }
  void set_webhook(const std::string& url) {
    w.request(protocol::PutRecord{1, kAlertsRecord, json{{"webhook", url}}.dump()});
    w.pass(1000);
  }
  void add_camera(const std::string& name, const std::string& webhook) {
    Camera camera;
    camera.name = name;
    camera.url = "mqtt";
    camera.model = "net";
    camera.webhook = webhook;
    w.request(protocol::PutRecord{1, "camera/" + name, json(camera).dump()});
    w.pass(1000);
  }
  // The server gives this reply to each post meanwhile.
  void pass(int seconds, const Status& reply = {}) {
    for (int i = 0; i < 2 * seconds; ++i) {
      w.pass(500);
      for (; replied < w.webhooks.size(); ++replied) w.step(WebhookPosted{reply});
    }
  }
  std::vector<std::string> told(const std::string& about = "w3") {
    std::vector<std::string> lines;
    for (const Publish& message : w.published) {
      if (message.topic != bus::kIncidentsTopic) continue;
      const json alert = json::parse(message.payload);
      const std::string text = alert["text"];
      if (text.find(about) != std::string::npos && ids.emplace(message.payload).second)
        lines.push_back(alert.value("event", "") + ": " + text);
      EXPECT_TRUE(message.retained);
    }
    return lines;
  }

  World w;
  std::size_t replied = 0;
  std::set<std::string> ids;
};

TEST_F(Alert, ReachesTheTopicAndTheWebhookAtItsBeginningAndEnd) {
  set_webhook("http://ntfy/pis");
  w.kill_worker("w3");
  pass(5);
  EXPECT_THAT(told(), ElementsAre("incident: w3 is offline"));
  pass(600);
  w.start_worker("w3");
  pass(70);
  EXPECT_THAT(told(), ElementsAre("resolved: w3 is offline"));
  ASSERT_THAT(w.webhooks, SizeIs(2));
  EXPECT_EQ(w.webhooks[0].url, "http://ntfy/pis");
  EXPECT_THAT(w.webhooks[0].sentence, HasSubstr("w3 crashed or was stopped."));
  EXPECT_THAT(w.webhooks[1].sentence, HasSubstr("Resolved after 10 min"));
}

TEST_F(Alert, FlappingGivesOneMessage) {
  for (const int seconds_up : {1, 20, 50, 150, 500, 10}) {
    w.kill_worker("w3");
    pass(2);
    w.start_worker("w3");
    pass(seconds_up);
  }
  EXPECT_THAT(told(), ElementsAre("incident: w3 is offline"));
  pass(3600);
  EXPECT_THAT(told(), ElementsAre("resolved: w3 is offline"));
}

TEST_F(Alert, WaitsForItsWebhookThroughARestartAndTheStatusSaysSo) {
  set_webhook("http://ntfy/s3cret");
  w.kill_worker("w3");
  pass(300, Error{ErrorKind::io, "no route"});
  EXPECT_THAT(w.webhooks.size(), testing::AllOf(testing::Gt(5U), testing::Lt(15U)));
  EXPECT_THAT(w.query("status").value("problem", ""), HasSubstr("not get the alerts: no route"));
  EXPECT_THAT(told(), SizeIs(1));
  w.crash_hub(1000);
  w.start_hub();
  w.webhooks.clear();
  replied = 0;
  pass(120);
  ASSERT_THAT(w.webhooks, SizeIs(2));
  EXPECT_THAT(w.webhooks[0].sentence, HasSubstr("w3 crashed"));
  EXPECT_THAT(w.webhooks[1].sentence, HasSubstr("The hub restarted"));
  EXPECT_THAT(told(), IsEmpty());
  EXPECT_THAT(w.query("status").value("problem", ""), testing::Not(HasSubstr("alerts")));
}

TEST_F(Alert, ARefusedMessageIsNotSentAgain) {
  set_webhook("http://ntfy/pis");
  w.kill_worker("w3");
  pass(120, invalid("400"));
  EXPECT_THAT(w.webhooks, SizeIs(1));
}

TEST_F(Alert, GoesOnceToEachWebhookOfTheCamerasUnlessThatIsTurnedOff) {
  w.kill_worker("w1");
  pass(5);
  add_camera("door", "http://ntfy/home");
  add_camera("yard", "http://ntfy/home");
  add_camera("shop", "http://ntfy/work");
  const auto urls_told_of = [&](const std::string& worker) {
    std::vector<std::string> urls;
    for (const PostWebhook& post : w.webhooks) {
      if (post.sentence.starts_with(worker)) urls.push_back(post.url);
    }
    return urls;
  };
  w.kill_worker("w2");
  pass(5);
  set_webhook("none");
  w.kill_worker("w3");
  pass(5);
  EXPECT_THAT(urls_told_of("w1"), IsEmpty());
  EXPECT_THAT(urls_told_of("w2"),
              testing::UnorderedElementsAre("http://ntfy/home", "http://ntfy/work"));
  EXPECT_THAT(urls_told_of("w3"), IsEmpty());
}

}  // namespace
}  // namespace hyps::hub
