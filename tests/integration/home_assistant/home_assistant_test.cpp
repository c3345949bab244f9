// Home Assistant, as far as the broker sees it: subscribes below its prefix, and says that it is
// there.
#include <condition_variable>
#include <mutex>

#include "common/base/json.hpp"
#include "tests/support/shapes_cluster.hpp"

namespace hyps::test {
namespace {

class Home {
 public:
  // Each has a name of its own, or they would throw each other out.
  Home(int port, const std::string& name) {
    bus::MqttOptions options;
    options.port = port;
    options.client_id = name;
    options.report = [](std::string_view, const auto&) {};
    bus_ = bus::make_mqtt_bus(options);
    bus_->subscribe("home/device/+/+");
    bus_->start({.message = [this](const bus::Message& message) { take(message); },
                 .connected = [] {},
                 .disconnected = [](const std::string&) {}});
  }
  ~Home() { bus_->stop(0); }
  Home(const Home&) = delete;
  Home& operator=(const Home&) = delete;

  // Until there are so many topics; then the payload of the one that ends so.
  std::string wait(std::size_t topics, const std::string& end = {}) {
    std::unique_lock lock(mutex_);
    news_.wait_for(lock, std::chrono::seconds(20), [&] { return told_.size() == topics; });
    EXPECT_EQ(told_.size(), topics);
    for (const auto& [topic, payload] : told_) {
      if (topic.ends_with(end)) return payload;
    }
    return {};
  }
  void begin() {
    {
      const std::lock_guard lock(mutex_);
      told_.clear();
    }
    const auto birth = Blob::copy_of(std::string_view("online"));
    EXPECT_TRUE(bus_->publish({.topic = "home/status", .payload = birth}).ok());
  }

 private:
  void take(const bus::Message& message) {
    // The cluster's own device has other tests.
    if (message.topic.contains(digest_of(std::string_view("@cluster")).hex())) return;
    const std::lock_guard lock(mutex_);
    told_.erase(message.topic);
    if (message.payload.size() > 0) told_[message.topic] = message.payload.text();
    news_.notify_all();
  }

  std::mutex mutex_;
  std::condition_variable news_;
  std::map<std::string, std::string> told_;
  std::unique_ptr<bus::Bus> bus_;
};

class HomeAssistantAtTheBroker : public ShapesCluster {
 protected:
  HomeAssistantAtTheBroker()
      : ShapesCluster(workers(1),
                      {"home_assistant=home", "home_assistant_labels=star", "show_pictures=true"}) {
  }
};

TEST_F(HomeAssistantAtTheBroker, FindsACameraAndLosesItWithTheModel) {
  start_and_deploy();
  Home home(cluster_.port(), "home");
  client_.ask("shapes", "job", picture("star.jpg").bytes, "door");
  ASSERT_TRUE(client_.wait_answered(30'000)) << cluster_.log("hub");
  const json config = parse_json(home.wait(5, "/config"));
  EXPECT_EQ(config.at("device").at("name"), "shapes door");
  EXPECT_EQ(config.at("availability").at(0).at("topic"), "hyps/hub/hub/status");
  EXPECT_EQ(parse_json(home.wait(5, "/state")).at("answer"), "star");
  EXPECT_TRUE(home.wait(5, "/picture").starts_with("\xff\xd8")) << "a JPEG";

  home.begin();
  EXPECT_EQ(parse_json(home.wait(5, "/state")).at("answer"), "star");

  cluster_.kill("broker");  // it keeps nothing
  cluster_.start("broker");
  Home another(cluster_.port(), "another home");
  EXPECT_EQ(parse_json(another.wait(5, "/config")), config);

  EXPECT_EQ(cluster_.hyps({"remove", "shapes"}).code, 0);
  EXPECT_EQ(another.wait(1, "/connected"), "1");
}

}  // namespace
}  // namespace hyps::test
