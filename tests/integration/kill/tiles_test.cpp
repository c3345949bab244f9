// Kills workers whose overlaps or bands other workers need.
#include <gtest/gtest.h>

#include "ledger.hpp"
#include "tests/support/cluster.hpp"

namespace hyps::test {
namespace {

class KillTiles : public testing::Test {
 protected:
  void SetUp() override {
    cluster_.start_all();
    ASSERT_TRUE(client_.wait_workers_online(3));
    succeed({"make-model", "squeezenet1_1", "-o", model_});
    succeed({"deploy", model_, "--name", "whole", "--strategy", "whole"});
    client_.ask("whole", "whole", image_);
    ASSERT_TRUE(client_.wait_answered(kTimeoutMs));
  }
  void succeed(const std::vector<std::string>& words) {
    const Outcome outcome = cluster_.hyps(words);
    ASSERT_EQ(outcome.code, 0) << outcome.errors;
  }
  void expect_right_result(const std::string& job) {
    ASSERT_TRUE(client_.wait_answered(kTimeoutMs)) << cluster_.log("hub");
    const json& result = client_.answer_of(job);
    ASSERT_EQ(result.value("state", ""), "done") << result;
    const json& right = client_.answer_of("whole").at("top").at(0);
    EXPECT_EQ(result.at("top").at(0).at("id"), right.at("id"));
    EXPECT_NEAR(result.at("top").at(0).value("score", 0.0), right.value("score", 1.0), 1e-5);
  }
  // Kills the worker that has just stored the job's nth tile, and restarts it afterwards.
  void kill_after_tile(const std::string& job, int nth) {
    client_.ask("tiles", job, image_);
    std::string victim;
    const auto has_stored = [&] {
      for (const json& event : client_.take_events()) {
        const bool is_tile = event.value("job", "") == job &&
                             event.value("event", "") == "stored" &&
                             event.value("partition", "").starts_with("t");
        if (is_tile && --nth == 0) victim = event.value("worker", "");
      }
      return !victim.empty();
    };
    ASSERT_TRUE(client_.pump(has_stored, kTimeoutMs));
    cluster_.kill(victim);
    expect_right_result(job);
    cluster_.start(victim);
    ASSERT_TRUE(client_.wait_workers_online(3));
  }
  [[nodiscard]] int count_events(const std::string& text) const {
    return static_cast<int>(std::ranges::count_if(client_.events(), [&](const json& event) {
      return event.value("detail", "").find(text) != std::string::npos;
    }));
  }

  static constexpr int kTimeoutMs = 120'000;
  Cluster cluster_{workers(3, "256M")};
  Client client_{cluster_.port()};
  const std::string model_ = (cluster_.folder() / "net.onnx").string();
  const Blob image_ = shipped_pictures().front().bytes;
};

TEST_F(KillTiles, AWorkerWhoseOverlapsOthersNeed) {
  succeed({"deploy", model_, "--name", "tiles", "--tiles", "conv1..pool3=5x5:reuse"});
  client_.ask("tiles", "calm", image_);
  expect_right_result("calm");
  EXPECT_GT(count_events("reuses overlaps"), 0);
  for (const int nth : {1, 5, 12}) kill_after_tile("job" + std::to_string(nth), nth);
}

TEST_F(KillTiles, AWorkerThatAloneHoldsItsBands) {
  succeed({"deploy", model_, "--name", "tiles", "--strategy", "modnn", "--durability", "none"});
  client_.ask("tiles", "calm", image_);
  expect_right_result("calm");
  EXPECT_EQ(count_events("restarts"), 0);
  kill_after_tile("job", 4);
}

}  // namespace
}  // namespace hyps::test
