// What a worker does ahead: it makes all inputs of the next partition itself, and goes on.
#include <gtest/gtest.h>

#include "world.hpp"

namespace hyps::hub {
namespace {

class HubAhead : public testing::Test {
 protected:
  void SetUp() override {
    w.add_worker("w1", true);
    go_on("w1");
    w.deploy();
  }
  void go_on(const std::string& id) {
    w.run_dry();
    w.workers.at(id).goes_on = true;
    for (const Event& event : w.workers.at(id).hello()) w.step(event);
    w.run_dry();
  }
  // How many steps are under way to the worker.
  std::size_t steps() const {
    std::size_t count = 0;
    for (const World::Packet& packet : w.network) {
      if (step_in(packet.message) != nullptr)
        count += std::get<protocol::TaskAssignment>(*packet.message).steps.size();
    }
    return count;
  }
  // What is under way, and what workers answer to that, which comes in one packet.
  void deliver_as_packet() {
    const std::size_t under_way = w.network.size();
    for (std::size_t i = 0; i < under_way; ++i) w.deliver_next();
    const std::deque<World::Packet> packet = std::exchange(w.network, {});
    for (const World::Packet& part : packet) w.step_unsettled(part.event);
    w.step(Tick{});
  }
  void expect_right_answer(const std::string& job = "job1") {
    w.settle();
    const auto answers = w.answers(job);
    ASSERT_EQ(answers.size(), 1U);
    EXPECT_EQ(answers[0]["state"], "done") << answers[0].dump();
    EXPECT_EQ(answers[0]["top"], w.expected_top("image"));
    EXPECT_EQ(w.violations, std::vector<std::string>());
  }
  World w;
};

TEST_F(HubAhead, OneOrderIsEnoughForAJobThatOneWorkerDoes) {
  w.infer("job1");
  EXPECT_EQ(steps(), 6U);
  deliver_as_packet();
  EXPECT_EQ(steps(), 0U);
  EXPECT_EQ(w.answers("job1").size(), 1U);
  expect_right_answer();
  EXPECT_EQ(w.events("job1", "stored").size(), 6U);
  for (const char* partition : {"ingest", "v01", "h02.0", "h02.1", "v03", "report"}) {
    EXPECT_EQ(w.computed("job1", partition), 1) << partition;
  }
}

TEST_F(HubAhead, ResultsCountInWhicheverOrderTheyCome) {
  w.infer("job1");
  w.deliver_next();  // the order of the first; what follows is not known there yet
  w.run_dry();
  w.infer("job2");
  std::deque<World::Packet> results;
  while (!w.network.empty()) {
    World::Packet packet = w.network.front();
    w.network.pop_front();
    if (packet.to_hub) {
      results.push_front(std::move(packet));
    } else {
      w.deliver(std::move(packet));
    }
  }
  for (World::Packet& packet : results) w.deliver(std::move(packet));
  expect_right_answer("job2");
}

TEST_F(HubAhead, WhatADeadWorkerHasDoneAheadIsDoneByAnother) {
  w.infer("job1");
  for (int i = 0; i < 7; ++i) w.deliver_next();
  w.kill_worker("w1");
  w.add_worker("w2", true);
  w.route_all();
  expect_right_answer();
}

TEST_F(HubAhead, AResultOfOtherInputsIsNotTaken) {
  int spoilt = 0;
  w.infer("job1");
  while (w.deliver_next()) {
    for (auto& packet : w.network) {
      auto* said = std::get_if<FromPeer>(&packet.event);
      auto* done = packet.to_hub && said != nullptr
                       ? std::get_if<protocol::TaskDone>(&said->message)
                       : nullptr;
      if (done != nullptr && done->task.partition.text == "v03" && spoilt++ == 0) {
        done->made_of.low ^= 1U;
      }
    }
  }
  EXPECT_GT(spoilt, 0);
  expect_right_answer();
}

TEST_F(HubAhead, WhoHasNotBeenLetGoOnIsNotHeard) {
  w.add_worker("w2", true);
  w.run_dry();
  w.infer("job1");
  const PartitionName v01("v01");
  const protocol::TaskKey key{JobId("job1"), w.state().plans.begin()->first, v01};
  const auto dropped = w.state().tally.stale_results;
  w.from_worker("w2", protocol::TaskDone{key, 1, {}, 1, 0, {}});
  EXPECT_EQ(w.state().tally.stale_results, dropped + 1);
  expect_right_answer();
}

TEST_F(HubAhead, WhatIsVotedOnWaitsForTheVote) {
  partition::replicate(
      w.plan, {.mode = partition::Replication::Mode::majority, .replicas = 3, .quorum = 2});
  w.start_voter();
  w.add_worker("w2", true);
  w.add_worker("w3", true);
  w.deploy();
  w.infer("job1");
  w.run_dry();
  EXPECT_EQ(w.computed("job1", "v01"), 2);
  expect_right_answer();
}

}  // namespace
}  // namespace hyps::hub
