// Copies of a fused plan under load, with kills and a slow disk.
#include <gmock/gmock.h>

#include "common/base/file.hpp"
#include "tests/chaos/scenarios/scenario.hpp"

namespace hyps::test {
namespace {

class Streaming : public Scenario {
 protected:
  void begin(std::vector<std::string> options = {}) {
    for (const auto& worker : cluster_.worker_names()) cluster_.set(worker, "memory=64M");
    cluster_.run_under("hub", {"env", "LD_PRELOAD=" HYPS_FAULTS_LIBRARY,
                               "HYPS_FAULTS=" + cluster_.folder().string()});
    cluster_.start_all();
    ASSERT_TRUE(client_.wait_workers_online(3));
    deploy(std::move(options));
    ASSERT_TRUE(client_.wait_query("partitions", "", [](const json& reply) {
      return reply.at("partitions").size() == 9 &&
             reply.dump().find("assigned") == std::string::npos;
    }));
  }
  void set_fsync_ms(int ms) {
    ASSERT_TRUE(write_file(cluster_.folder() / "fsync_ms", std::to_string(ms)).ok());
  }
};

TEST_F(Streaming, NothingAcceptedIsLostWhenCopiesHubAndBrokerAreKilled) {
  begin();
  for (const char* victim : {"w1", "hub", "w2", "broker"}) {
    ask_many(60);
    client_.listen(30);
    cluster_.kill(victim);
    client_.listen(300);
    cluster_.start(victim);
  }
  expect_all_answered();
  std::set<std::string> fusing;
  for (const json& event : client_.events()) {
    if (event.value("detail", "") == "fused") fusing.insert(event.value("worker", ""));
  }
  EXPECT_GE(fusing.size(), 2U);
}

TEST_F(Streaming, LiveFramesAndFailoverNeedNoDisk) {
  begin({"--durability", "none"});
  set_fsync_ms(600'000);
  ask_many(60);
  cluster_.kill("w1");  // The new routes are a synced write, which never returns.
  ask_for(1500);
  expect_all_answered();
  EXPECT_EQ(client_.answer_of("job0").at("durability"), "none");
  EXPECT_EQ(client_.query("partitions").at("partitions").size(), 6U);
  EXPECT_THAT(cluster_.hyps({"get", "status"}).output, testing::HasSubstr("GB written per day"));
  cluster_.kill("hub");
}

TEST_F(Streaming, TheLatencyIncludesASlowSync) {
  begin();
  set_fsync_ms(1000);
  ask_many(20);
  expect_all_answered();
  for (const auto& [job, label] : labels_) EXPECT_GE(client_.answer_of(job).at("latency_ms"), 1000);
  set_fsync_ms(0);
}

TEST_F(Streaming, ARecomputedOutputEqualsAKeptOne) {
  begin();
  const auto output_of = [&](const std::string& option) {
    const Outcome inferred =
        cluster_.hyps({"infer", source("models/images/star.jpg"), "-o", "json", option});
    const std::string job = json::parse(inferred.output).at(0).at("job");
    EXPECT_EQ(client_.query("job", job).dump().find("fused") == std::string::npos,
              option == "--keep-outputs");
    const Outcome fetched =
        cluster_.hyps({"get", "output", job, "--dir", cluster_.folder() / job, "-o", "json"});
    EXPECT_EQ(fetched.errors, "");
    return text_of(json::parse(fetched.output).at(0).at("file").get<std::string>());
  };
  const std::string kept = output_of("--keep-outputs");
  EXPECT_EQ(output_of("--durability=full"), kept);
  EXPECT_EQ(output_of("--durability=none"), kept);
}

}  // namespace
}  // namespace hyps::test
