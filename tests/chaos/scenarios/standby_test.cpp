// Two hubs with the same id at one broker.
#include "scenario.hpp"

namespace hyps::test {
namespace {

class TwinHubs : public Scenario {
 protected:
  void SetUp() override {
    start_and_deploy();
    cluster_.add_hub("twin");
    cluster_.set("twin", "id=hub");
    cluster_.start("twin");
  }
  bool logs(const std::string& hub, const std::string& event) {
    const auto is_logged = [&] { return cluster_.log(hub).find(event) != std::string::npos; };
    for (int tries = 0; tries < 400 && !is_logged(); ++tries) client_.listen(100);
    return is_logged();
  }
  std::string retained_status() {
    return run_program({"mosquitto_sub", "-p", std::to_string(cluster_.port()), "-t",
                        "hyps/hub/hub/status", "-C", "1"})
        .output;
  }
};

TEST_F(TwinHubs, TheSecondStandsByAndStopsWithoutATrace) {
  ASSERT_TRUE(logs("twin", "hub.stands_by")) << cluster_.log("twin");
  ask_many(30);
  expect_all_answered();
  cluster_.pause("hub");  // It would correct a wrong status.
  EXPECT_EQ(cluster_.terminate("twin"), 0);
  EXPECT_EQ(retained_status(), "online\n");
  cluster_.resume("hub");
  expect_still_answering();
  EXPECT_EQ(cluster_.log("hub").find("bus.lost"), std::string::npos);
}

TEST_F(TwinHubs, AHubThatWakesUpAfterATakeoverStandsBy) {
  ASSERT_TRUE(logs("twin", "hub.stands_by"));
  cluster_.pause("hub");
  ASSERT_TRUE(logs("twin", "worker.hello")) << cluster_.log("twin");
  cluster_.resume("hub");
  ASSERT_TRUE(logs("hub", "hub.stands_by")) << cluster_.log("hub");
  EXPECT_TRUE(client_.wait_query("models", "",
                                 [](const json& reply) { return reply.at("models").empty(); }));
  EXPECT_EQ(retained_status(), "online\n");
  cluster_.kill("twin");
  EXPECT_TRUE(client_.wait_query("models", "",
                                 [](const json& reply) { return !reply.at("models").empty(); }));
  expect_still_answering();
}

}  // namespace
}  // namespace hyps::test
