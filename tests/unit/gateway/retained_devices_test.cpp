// The discovery messages on a broker follow the definitions.
#include "common/vision/home_assistant/retained_devices.hpp"

#include <gmock/gmock.h>

#include <deque>
#include <nlohmann/json.hpp>

#include "common/base/json.hpp"

namespace hyps::home_assistant {
namespace {

// A broker that a hub listens to, and a Home Assistant that keeps omitted components.
class Retained : public testing::Test {
 protected:
  static Device camera(const std::string& name, std::vector<std::string> zones = {}) {
    return {camera_key(name), name, "net", std::move(zones)};
  }
  void announce(const Device& device) {
    publish({{topic_of(settings_, device, "config"), discovery_of(settings_, device)},
             {topic_of(settings_, device, "availability"), "online"}});
  }
  void start_hub(const RetainedDevices::Definitions& definitions, const std::string& stored = {}) {
    hub_ = std::make_unique<RetainedDevices>(settings_);
    hub_->restore(stored);
    RetainedDevices::Messages messages = hub_->define(definitions);
    for (const auto& [topic, payload] : broker_) messages.push_back({topic, payload});
    publish(messages);
  }
  void publish(const RetainedDevices::Messages& messages) {
    std::deque queue(messages.begin(), messages.end());
    for (int count = 0; !queue.empty(); queue.pop_front()) {
      ASSERT_LT(++count, 100);
      const Sensors::Message message = queue.front();
      broker_[message.topic] = message.payload;
      if (message.payload.empty()) broker_.erase(message.topic);
      if (!message.topic.ends_with("/config")) continue;
      show(message);
      if (!hub_) continue;
      for (const Sensors::Message& reply : hub_->on_discovery(message.topic, message.payload)) {
        EXPECT_TRUE(reply.retained);
        queue.push_back(reply);
      }
    }
  }
  void show(const Sensors::Message& message) {
    nlohmann::json config = parse_json_or_discard(message.payload);
    if (message.payload.empty()) entities_.erase(message.topic);
    if (!config.contains("components")) return;
    for (const auto& [key, component] : config["components"].items()) {
      entities_[message.topic].erase(key);
      if (component.size() > 1) entities_[message.topic].insert(key);
    }
  }
  std::size_t entities_of(const Device& device) {
    return entities_[topic_of(settings_, device, "config")].size();
  }

  Settings settings_{"home/ha", "dog,cat", "hyps/hub/hub/status", 30};
  std::unique_ptr<RetainedDevices> hub_;
  std::map<std::string, std::string> broker_;
  std::map<std::string, std::set<std::string>> entities_;  // By topic.
};

TEST_F(Retained, AHubDeletesWhatWasRemovedWhileItDidNotServe) {
  for (const Device& device :
       {camera("door"), source_device("net", "a.b"), source_device("net", "")})
    announce(device);
  const auto defined = broker_;
  for (const Device& device : {camera("yard"), source_device("old", "door")}) announce(device);
  const auto all = broker_;
  start_hub({{"cellar"}, {"other"}});
  publish(hub_->define({{"cellar"}, {}}));
  EXPECT_EQ(broker_, all) << "a hub with another store leaves them alone";
  start_hub({{"door", "yard"}, {"net", "old"}});
  start_hub({{"door"}, {"net"}}, hub_->own_as_text());
  EXPECT_EQ(broker_, defined);
  publish(hub_->define({{"door"}, {}}));
  EXPECT_EQ(broker_.size(), 2U) << "a camera outlasts its model";
  publish(hub_->define({}));
  EXPECT_TRUE(broker_.empty());
}

TEST_F(Retained, ACameraIsDeletedEvenIfOnlyABridgedBrokerHasIt) {
  announce(camera("door"));
  broker_.clear();
  start_hub({{"door"}, {}});
  publish(hub_->define({}));
  EXPECT_EQ(entities_of(camera("door")), 0U);
}

TEST_F(Retained, TheSensorsOfFormerLabelsAndZonesAreDeleted) {
  const Device source = source_device("net", "door");
  settings_.show_pictures = true;
  announce(source);
  announce(camera("door", {"steps"}));
  publish({{topic_of(settings_, source, "picture"), "jpeg"}});
  ASSERT_EQ(entities_of(camera("door")), 15U);
  settings_.labels = "dog";
  settings_.show_pictures = false;
  start_hub({{"door"}, {"net"}});
  announce(camera("door"));
  EXPECT_EQ(entities_of(source), 2U);
  EXPECT_EQ(entities_of(camera("door")), 6U);
  EXPECT_EQ(broker_.size(), 4U);
  for (const Device& device : {source, camera("door")}) {
    EXPECT_EQ(broker_[topic_of(settings_, device, "config")], discovery_of(settings_, device));
  }
}

TEST_F(Retained, MessagesOfOthersStay) {
  publish({{"home/ha/device/lamp/config", discovery_of(settings_, camera("door"))},
           {"home/ha/device/hyps_1/config", "{"},
           {"home/ha/device/hyps_2/config",
            R"({"availability": [{"topic": "hyps/hub/hub/status"}]})"}});
  const std::string own = std::exchange(settings_.hub_status_topic, "hyps/hub/barn/status");
  announce(camera("door"));
  settings_.hub_status_topic = own;
  const auto before = broker_;
  start_hub({});
  EXPECT_EQ(broker_, before);
}

}  // namespace
}  // namespace hyps::home_assistant
