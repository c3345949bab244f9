// Who is there: heartbeats, silence, last words.
#include <gtest/gtest.h>

#include <cmath>

#include "world.hpp"

namespace hyps::hub {
namespace {

class HubLiveness : public testing::Test {
 protected:
  HubLiveness() {
    w.add_worker("w1", true);
    w.add_worker("w2", true);
    w.add_worker("w3", false);
    w.deploy();
  }
  // Every 200 ms a heartbeat of each but these, on the connection of heartbeats.
  void beat_for(int ms, const std::set<std::string>& silent = {}) {
    for (int passed = 0; passed < ms; passed += 200) {
      for (const auto& id : w.alive) {
        if (silent.contains(id)) continue;
        protocol::Heartbeat heartbeat;
        heartbeat.incarnation = w.workers.at(id).info.incarnation;
        w.step(Beat{WorkerId(id), heartbeat, {w.now.steady}});
      }
      w.advance(100);
      w.advance(100);
    }
  }

  World w;
};

TEST_F(HubLiveness, SilentWorkerIsGivenUp) {
  w.infer("job1");
  w.network.clear();
  for (int i = 0; i < 60; ++i) w.advance(100);
  EXPECT_FALSE(w.state().workers.at(WorkerId("w1")).online);
  EXPECT_EQ(w.events("job1", "recovered").size(), 1U);
  EXPECT_EQ(w.events("job1", "recovered")[0]["detail"], "the worker stopped sending heartbeats");
  w.beat();
  w.settle();
  ASSERT_EQ(w.answers("job1").size(), 1U);
  EXPECT_EQ(w.answers("job1")[0]["top"], w.expected_top("image"));
}

TEST_F(HubLiveness, ANewLeaderDoesNotWaitLongForAMissingWorker) {
  const auto is_known = [&] { return w.state().workers.at(WorkerId("w1")).known; };
  w.infer("job1");  // This syncs the workers' records.
  w.settle();
  w.crash_hub();
  w.alive.erase("w1");
  w.start_hub();
  w.run_dry();
  beat_for(1000);
  EXPECT_FALSE(is_known()) << "the workers of a single hub may still be reconnecting";

  bus::Announcement leader;
  leader.node = leader.leader = "c2";
  w.step(ControlChanged{std::make_shared<const bus::Announcement>(leader)});
  beat_for(200);
  EXPECT_TRUE(is_known());
  EXPECT_TRUE(w.state().workers.at(WorkerId("w2")).online);
}

TEST_F(HubLiveness, ManagersAreToldHowFastWorkersAre) {
  const protocol::Pace pace{12.5, 2, "laptop", 4};
  w.from_worker("w1", pace);
  w.from_worker("w2", protocol::Pace{std::nan(""), 1, "", 1});
  w.from_worker("stranger", pace);
  w.to_manager.clear();
  for (int i = 0; i < 20; ++i) w.advance(100);
  const auto workers = w.snapshot().workers;
  ASSERT_EQ(workers.size(), 3U);
  EXPECT_EQ(workers[0].pace, pace);
  EXPECT_EQ(workers[1].pace, protocol::Pace());
  EXPECT_DOUBLE_EQ(w.query("worker", "w1").value("gflops", 0.0), 25);
}

TEST_F(HubLiveness, ManagersAreToldWhatLinksCarryAlsoAfterARestart) {
  const auto told = [&] {
    w.to_manager.clear();
    for (int i = 0; i < 20; ++i) w.advance(100);
    return w.snapshot().workers.at(0).condition;
  };
  w.from_worker("w1", protocol::Condition{.arriving_rate = 4'600'000, .slowdown = std::nan("")});
  w.from_worker("w1", protocol::Condition{.arriving_rate = 4'000'000, .slowdown = 1.5});
  EXPECT_EQ(told(), (protocol::Condition{.arriving_rate = 4'000'000, .slowdown = 1.5}));
  bus::Arrival arrival;
  arrival.took = Milliseconds(1000);
  arrival.passed_bytes = 1'100'000;
  w.step(TensorArrived{{bus::Role::worker, "w1"}, arrival});
  w.from_worker("w1", protocol::Condition{.round_trip_s = 0.04});
  const protocol::Condition link{1'100'000, 4'000'000, 0.04, 1};
  EXPECT_EQ(told(), link) << "what is not known now was known";
  w.from_worker("w2", protocol::Condition{.arriving_rate = 1'200'000});
  EXPECT_EQ(w.query("worker", "w2").value("link_in_bytes_per_s", -1), 0) << "w1 holds it up";
  w.crash_hub(1000);  // nobody waits for the disk to have it
  w.start_hub();
  EXPECT_EQ(w.state().workers.at(WorkerId("w1")).condition, link);
  EXPECT_EQ(w.query("worker", "w1").value("link_out_bytes_per_s", 0), 1'100'000);
}

TEST_F(HubLiveness, LinksThatAllSlowDownAreNotHeldAtTheirFormerRate) {
  w.from_worker("w2", protocol::Condition{.arriving_rate = 110'000'000});
  bus::Arrival arrival;
  arrival.took = Milliseconds(1000);
  arrival.passed_bytes = 12'000'000;
  for (const char* id : {"w1", "w2"}) w.step(TensorArrived{{bus::Role::worker, id}, arrival});
  w.from_worker("w2", protocol::Condition{.arriving_rate = 12'000'000});
  const planning::Device& device = w.state().workers.at(WorkerId("w2")).device;
  EXPECT_DOUBLE_EQ(1 / planning::byte_times(device).arriving_s, 12e6);
}

TEST_F(HubLiveness, AWorkerIsDrainedUntilItStartsAnew) {
  const auto told = [&] {
    for (int i = 0; i < 20; ++i) w.advance(100);
    std::vector<WorkerId> workers;
    for (const protocol::WorkerState& worker : w.snapshot().workers) {
      if (worker.draining) workers.push_back(worker.info.id);
    }
    return workers;
  };
  w.request(protocol::Drain{1, WorkerId("w1")});
  EXPECT_EQ(told(), std::vector{WorkerId("w1")});
  EXPECT_TRUE(w.query("worker", "w1").value("draining", false));
  w.request(protocol::Drain{2, WorkerId("w1"), true});
  EXPECT_TRUE(told().empty());
  w.request(protocol::Drain{3, WorkerId("w1")});
  w.request(protocol::Drain{4, WorkerId("nobody")});
  EXPECT_EQ(told(), std::vector{WorkerId("w1")});
  w.start_worker("w1");
  w.run_dry();
  EXPECT_TRUE(told().empty());
  EXPECT_FALSE(w.query("worker", "w1").value("draining", true));
}

TEST_F(HubLiveness, AWorkerThatFallsSilentAmongOthersIsGivenUpWithinTwoSeconds) {
  beat_for(10'000);
  beat_for(1000, {"w1"});
  EXPECT_TRUE(w.state().workers.at(WorkerId("w1")).online);
  beat_for(1000, {"w1"});
  EXPECT_FALSE(w.state().workers.at(WorkerId("w1")).online);
  EXPECT_TRUE(w.state().workers.at(WorkerId("w2")).online);
  beat_for(400);
  w.run_dry();  // asked to say hello, it does
  EXPECT_TRUE(w.state().workers.at(WorkerId("w1")).online);
}

TEST_F(HubLiveness, AHubThatHearsNobodyTakesNobodyForSilentSoon) {
  beat_for(10'000);
  beat_for(4600, {"w1", "w2", "w3"});
  for (const auto& [id, worker] : w.state().workers) EXPECT_TRUE(worker.online) << id.text;
  beat_for(800, {"w1", "w2", "w3"});
  for (const auto& [id, worker] : w.state().workers) EXPECT_FALSE(worker.online) << id.text;
}

TEST_F(HubLiveness, TheLastWordsOfAWorkerThatIsGoneDoNotMakeItOnline) {
  protocol::Heartbeat heartbeat;
  heartbeat.incarnation = w.workers.at("w1").info.incarnation;
  w.kill_worker("w1");
  ASSERT_FALSE(w.state().workers.at(WorkerId("w1")).online);
  w.step(Beat{WorkerId("w1"), heartbeat, {w.now.steady}});
  w.run_dry();
  EXPECT_FALSE(w.state().workers.at(WorkerId("w1")).online);
}

TEST_F(HubLiveness, AnOlderHeartbeatOnTheOtherConnectionUnloadsNothing) {
  protocol::Heartbeat older;
  older.incarnation = w.workers.at("w1").info.incarnation;
  protocol::Heartbeat newer = older;
  newer.loaded = {PartitionName("plan/a")};
  newer.resident_bytes = 100;
  w.from_worker("w1", newer);
  w.step(Beat{WorkerId("w1"), older, {w.now.steady}});
  EXPECT_EQ(w.state().workers.at(WorkerId("w1")).loaded, newer.loaded);
  EXPECT_EQ(w.state().workers.at(WorkerId("w1")).resident_bytes, 100U);
}

TEST_F(HubLiveness, HubThatWasStalledDoesNotTakeItsWorkersForSilent) {
  w.advance(30'000);
  EXPECT_TRUE(w.state().workers.at(WorkerId("w1")).online);
}

TEST_F(HubLiveness, ADrainAndItsEndSurviveAHubRestart) {
  const auto is_draining_after_restart = [&] {
    w.crash_hub();
    w.start_hub();
    w.run_dry();
    return w.query("worker", "w1").at("draining").get<bool>();
  };
  w.request(protocol::Drain{1, WorkerId("w1")});
  EXPECT_TRUE(is_draining_after_restart());
  w.request(protocol::Drain{2, WorkerId("w1"), true});
  EXPECT_FALSE(is_draining_after_restart());
  w.request(protocol::Drain{3, WorkerId("w1")});
  w.start_worker("w1");
  w.run_dry();
  EXPECT_FALSE(is_draining_after_restart());
  w.request(protocol::Drain{4, WorkerId("w1")});
  EXPECT_TRUE(is_draining_after_restart()) << "the worker's second process is stored too";
}

}  // namespace
}  // namespace hyps::hub
