// The outbox together with the broker's plugin, whose subscriber reads when the test says so.
#include <gmock/gmock.h>

#include "common/base/random.hpp"
#include "services/broker/router.hpp"
#include "services/hub/jobs/short_result.hpp"
#include "services/hub/storage/keys.hpp"
#include "world.hpp"

namespace hyps::hub {
namespace {

class Subscribed : public testing::Test {
 protected:
  static constexpr const char* kOutput = "hyps/net/output";

  void SetUp() override {
    w.add_worker("w1", true);
    w.deploy();
    start_broker();
    connect();
    run(3);
  }
  void start_broker() {
    router.emplace(options, saved);
    queue.clear();
    client.connection = nullptr;
    is_connected = false;
    routed = w.published.size();
  }
  void connect() {
    client.connection = &connections.emplace_back();
    is_connected = true;
    router->on_subscribe(client, kOutput, 1);
    client.has_subscriptions = true;
  }
  void disconnect() {
    if (std::exchange(is_connected, false)) router->on_disconnect(client);
  }
  void route(const Publish& one) {
    const bus::Message message{
        .topic = one.topic, .payload = Blob::copy_of(one.payload), .properties = one.properties};
    const std::int64_t routing = router->on_message({"hub"}, message).number;
    if (one.topic == kOutput && router->may_read(client, one.topic, message.payload.text()))
      queue.emplace_back(nlohmann::json::parse(one.payload), routing);
  }
  void run(int seconds) {
    for (int step = 0; step < 4 * seconds; ++step) {
      while (routed < w.published.size()) route(w.published[routed++]);
      for (; is_connected && reads && !queue.empty(); queue.pop_front()) {
        ++received[queue.front().first.at("job")];
        states.push_back(queue.front().first.at("state"));
        router->on_released(queue.front().second);
      }
      auto effects = router->tick(w.now.steady, 1, /*keeps_sessions=*/true);
      saved = effects.saved.value_or(saved);
      for (const bus::Message& message : effects.messages) report = message.payload;
      if (!effects.messages.empty()) w.step(BrokerReported{{}, report});
      w.advance(250);
      w.beat();
      w.run_dry();
    }
  }
  void compute(int count) {
    while (count-- > 0) w.infer("j" + std::to_string(jobs++));
    w.settle();
  }
  void keep_jobs(std::int64_t count) {
    w.config.keep_finished_jobs = count;
    w.crash_hub(SIZE_MAX);
    w.start_hub();
    w.step(BrokerReported{{}, report});
    run(2);
  }
  std::vector<std::string> read_history() {
    std::vector<std::string> ids;
    for (nlohmann::json page{{"sequence", 0}, {"more", true}}; page.at("more");) {
      w.step(UserQuery{{}, "reply", {}, bus::HistoryRequest{kNet, page.at("sequence").dump()}});
      const auto reply =
          std::ranges::find(w.published.rbegin(), w.published.rend(), "reply", &Publish::topic);
      page = nlohmann::json::parse(reply->payload);
      for (const auto& result : page.at("results")) ids.push_back(result.at("job"));
    }
    return ids;
  }
  void cut_power() {
    w.crash_hub();
    start_broker();
    w.start_hub();
  }

  World w;
  broker::Options options;
  std::optional<broker::Router> router;
  broker::Saved saved;
  Blob report;
  std::deque<char> connections;
  broker::Client client{"sub"};
  bool is_connected = false;
  bool reads = true;
  std::deque<std::pair<nlohmann::json, std::int64_t>> queue;  // Each result, with its routing.
  std::vector<std::string> states;
  std::map<std::string, int> received;
  std::size_t routed = 0;
  int jobs = 0;
};

TEST_F(Subscribed, EveryResultArrivesThroughRandomFaults) {
  Random random(1);
  for (int round = 0; round < 150; ++round) {
    compute(static_cast<int>(random.next() % 3));
    const std::uint64_t fault = random.next() % 8;
    if (fault == 0) cut_power();
    if (fault == 1) start_broker();
    if (fault == 2) disconnect();
    if (fault == 3) reads = !reads;
    if (fault == 4) routed = w.published.size();  // A follower's link has lost them.
    if (fault > 4 && !is_connected) connect();
    run(static_cast<int>(random.next() % 3));
  }
  reads = true;
  if (!is_connected) connect();
  run(12);
  EXPECT_EQ(std::ssize(received), jobs);
  EXPECT_EQ(w.state().broker.results_kept, 0);
}

TEST_F(Subscribed, AcknowledgedResultsAreNotRepeated) {
  compute(5);
  run(3);
  compute(1);  // Its sync covers the subscriber's position.
  cut_power();
  connect();
  run(3);
  EXPECT_EQ(received, (std::map<std::string, int>{
                          {"j0", 1}, {"j1", 1}, {"j2", 1}, {"j3", 1}, {"j4", 1}, {"j5", 1}}));
}

TEST_F(Subscribed, AFullDiskKeepsTheLatestResultsAndThatIsAnIncident) {
  w.config.disk_reserve_bytes = 2000;
  keep_jobs(3);
  disconnect();
  compute(40);
  const std::int64_t half = w.state().outbox.bytes / 2;
  for (int step = 0; step < 3; ++step) {
    w.step(BrokerReported{{}, report});
    w.step(DiskFree{2000 + half, 1 << 30});
    w.step(Tick{});
  }
  run(2);
  EXPECT_THAT(w.query("status")["advice"].dump(), testing::HasSubstr("such as 'sub'"));
  EXPECT_THAT(w.query("incidents").dump(), testing::HasSubstr("results for 'sub' were deleted"));
  connect();
  run(4);
  EXPECT_THAT(received.size(), testing::AllOf(testing::Ge(19U), testing::Le(21U)));
  EXPECT_TRUE(received.contains("j39"));
  EXPECT_TRUE(w.state().broker.overtaken.empty());
}

TEST_F(Subscribed, OneStoredResultServesTheSessionTheHistoryAndItsJob) {
  keep_jobs(3);
  disconnect();
  compute(150);
  run(2);
  EXPECT_EQ(w.disk.keys(kOutbox), 150U);
  EXPECT_THAT(std::string(w.disk.now().get(job_key(JobId("j149")))->text()),
              testing::HasSubstr(R"("answer":"")"));
  ASSERT_TRUE(w.disk.sync().ok());
  cut_power();
  const std::vector<std::string> history = read_history();
  EXPECT_EQ(history.size(), 150U);
  EXPECT_EQ(std::set(history.begin(), history.end()).size(), 150U);
  connect();
  run(6);
  EXPECT_EQ(received.size(), 150U);
  EXPECT_EQ(w.disk.keys(kOutbox), 3U);
  EXPECT_EQ(w.query("job", history.back())["answer"]["state"], "done");
  keep_jobs(0);
  EXPECT_EQ(w.disk.keys(kOutbox), 0U);
}

TEST_F(Subscribed, AnotherUserWithTheSameIdAtAnotherNodeDiscardsNothing) {
  client.user = "alice";
  connect();
  run(2);
  disconnect();
  compute(5);
  const bus::plugin::Session other{"sub", "bob", {{kOutput, 1}}, 1, 0, /*is_new=*/true};
  w.step(BrokerReported{"c2",
                        Blob::of(bus::plugin::encode(bus::plugin::Report{.sessions = {other}}))});
  run(3);
  EXPECT_EQ(w.state().broker.subscribers, 2);
  EXPECT_EQ(w.state().broker.results_kept, 5);
}

TEST_F(Subscribed, RetriesStoreAResultOnce) {
  w.broker_acknowledges = false;
  compute(1);
  for (int retry = 0; retry < 5; ++retry) {
    w.step(AnswerNotSent{JobId("j0")});
    w.advance(50);
  }
  EXPECT_EQ(w.answers("j0").size(), 6U);
  EXPECT_EQ(w.disk.keys(kOutbox), 1U);
  run(1);
  EXPECT_EQ(received["j0"], 1);
}

TEST_F(Subscribed, AnOversizedResultBlocksNoOther) {
  options.max_packet_bytes = 200;
  start_broker();
  run(1);
  compute(3);
  routed = w.published.size();  // The broker has not taken them.
  connect();
  run(8);
  EXPECT_THAT(states, testing::ElementsAre("failed", "failed", "failed"));
}

TEST_F(Subscribed, ControlNodesPackOldResults) {
  keep_jobs(3);
  disconnect();
  for (int i = 0; i < 4200; ++i) w.step(UserInput{kNet, {}, "r" + std::to_string(i), {}, {}});
  auto nodes = std::make_shared<bus::Announcement>();
  nodes->nodes.resize(3);
  w.step(ControlChanged{nodes});
  run(2);
  EXPECT_LT(w.disk.keys(kOutbox), 4096U);
  connect();
  run(15);
  EXPECT_EQ(received.size(), 4200U);
  EXPECT_EQ(w.disk.keys(kOutbox), 0U);
}

TEST(Backlog, AModelLeavesDiskSpaceAndMemoryToTheOthers) {
  const auto accepted = [](std::int64_t memory_bytes, std::int64_t free_bytes) {
    Config config = counted_config();
    config.memory_bytes = memory_bytes;
    World w(config);
    w.add_worker("w1", true);
    w.deploy();
    w.kill_worker("w1");
    w.step(DiskFree{config.disk_reserve_bytes + free_bytes, 1LL << 40});
    for (int i = 0; i < 120; ++i) w.infer("j" + std::to_string(i), std::string(1000, 'x'));
    return std::ssize(w.state().jobs) - w.state().jobs.count(kNet).running;
  };
  EXPECT_GT(accepted(1 << 30, 1 << 30), 110);
  EXPECT_EQ(accepted(1 << 30, 50'000), 50);
  EXPECT_THAT(accepted(4 * 2048 * 40, 1 << 30), testing::AllOf(testing::Gt(30), testing::Le(40)));
}

TEST(ShortResults, TheyFitWhateverTheOutcomeHolds) {
  EXPECT_EQ(short_result(R"({"top":[{"score":7.5,"probability":0.5}]})", "t"),
            R"({"probability":0.5,"score":7.5})");
  EXPECT_EQ(short_result(R"({"detections":[{}],"possibly_cut":true})", "t"),
            R"({"count":1,"possibly_cut":true})");
  EXPECT_EQ(short_result(R"({"state":"done","job":"j","outputs":[1],"detections":)"
                         R"([{"label":"dog","score":0.8,"id":3,"box":[1,2,3,4]},{}]})",
                         "t"),
            R"({"box":[1,2,3,4],"count":2,"job":"j","label":"dog","score":0.8,"state":"done"})");
  const std::string topic = bus::short_output_topic(ModelName(std::string(64, 'm')));
  nlohmann::json outcome{{"state", "refused"}};
  for (const char* key : {"name", "error", "job", "source", "image_sha256", "text"})
    outcome[key] = std::string(300, '"');
  EXPECT_LE(9 + topic.size() + short_result(outcome.dump(), topic).size(), 256U);
}

}  // namespace
}  // namespace hyps::hub
