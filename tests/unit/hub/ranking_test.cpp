// Which copy gets an image, and the order of the results of a camera.
#include <gmock/gmock.h>

#include "tests/unit/hub/copies.hpp"

namespace hyps::hub {
namespace {

class Ranking : public Copies {
 protected:
  // One camera sends ten frames a second. Returns the results of each worker.
  // A background check would take a large part of these few seconds.
  Ranking() : Copies(unchecked_config()) {}

  std::map<std::string, int> film(int seconds) {
    w.published.clear();
    for (int i = 0; i < seconds * 10; ++i) {
      send(std::to_string(++frames_), "newest");
      pass(100);
    }
    std::map<std::string, int> results;
    for (const Publish& message : w.published) {
      if (message.answer_of.empty() || message.payload.find("\"done\"") == std::string::npos)
        continue;
      const int frame = std::stoi(message.answer_of.text);
      EXPECT_LT(std::exchange(newest_, frame), frame);
      ++results[worker_of(message.answer_of.text)];
    }
    return results;
  }

  std::string run_alone(int ms) {
    const std::string job = std::to_string(++frames_);
    send(job);
    pass(ms);
    return worker_of(job);
  }

  int frames_ = 0;
  int newest_ = 0;
};

TEST_F(Ranking, OneCameraOccupiesEveryWorkerWithFreshFrames) {
  film(2);
  auto results = film(10);
  for (const auto& id : w.alive) EXPECT_GE(results[id], 9) << id;
  EXPECT_LE(w.answers(std::to_string(newest_)).at(0)["latency_ms"], 1200);
}

TEST_F(Ranking, UnequalWorkersGetUnequalShares) {
  w.workers.at("w1").compute_us = 2'000'000;
  w.workers.at("w3").compute_us = 500'000;
  film(6);
  auto results = film(12);
  EXPECT_NEAR(results["w1"], 6, 1);
  EXPECT_NEAR(results["w2"], 12, 2);
  EXPECT_NEAR(results["w3"], 24, 4);
}

TEST_F(Ranking, AThrottledOrDeadWorkerDoesNotHoldUpACamera) {
  film(3);
  w.workers.at("w1").compute_us *= 10;
  film(5);
  auto results = film(10);
  EXPECT_GE(results["w2"] + results["w3"], 18);
  w.kill_worker("w2");
  film(2);
  EXPECT_GE(film(5)["w3"], 4);
}

TEST_F(Ranking, AThrottledWorkerLosesSingleImagesUntilItRecovers) {
  EXPECT_EQ(run_alone(1500), "w1");
  w.workers.at("w1").compute_us *= 10;
  EXPECT_EQ(run_alone(4500), "w2");
  for (int i = 0; i < 10; ++i) EXPECT_EQ(run_alone(1500), "w2");
  w.workers.at("w1").compute_us /= 10;
  pass(20'000);
  EXPECT_EQ(run_alone(1500), "w1");
}

TEST_F(Ranking, AStalledLinkCostsAWorkerOnlyOneImage) {
  stall("w1", 4000);
  EXPECT_EQ(run_alone(5500), "w2");
  EXPECT_EQ(run_alone(1500), "w1");
}

TEST(CostModel, ExtrapolatesToOtherWorkersAndPartitions) {
  auto partitions = diamond_plan().partitions;
  partitions[1].cost.flops = 1000;
  partitions[2].cost.flops = 4000;
  partitions[3].cost.flops = 10;
  CostModel costs(partitions);
  const planning::Device host{.id = WorkerId("w1"), .gflops = 10};
  EXPECT_FALSE(costs.turnaround_ms(1, host, {}));
  costs.add_compute(1, host, 80, {});
  costs.add_overhead(1, 20);
  EXPECT_DOUBLE_EQ(*costs.turnaround_ms(1, host, {}), 100);
  EXPECT_DOUBLE_EQ(*costs.turnaround_ms(2, host, {}), 400);
  EXPECT_DOUBLE_EQ(*costs.turnaround_ms(3, host, {}), 100);
  EXPECT_DOUBLE_EQ(costs.compute_ms(1, {.id = WorkerId("w2"), .gflops = 20}, {}), 40);
}

TEST(Demand, ABacklogStartsAStreamAndRecurringBurstsProlongIt) {
  Demand demand;
  Milliseconds now{0};
  const auto seconds_until_change = [&](bool has_backlog) {
    const Milliseconds begin = now;
    while (!demand.update(has_backlog, Milliseconds(3000), now += Milliseconds(100))) {
    }
    return (now - begin).count() / 1000;
  };
  for (const int quiet_s : {60, 240, 960}) {
    EXPECT_EQ(seconds_until_change(true), 3);
    EXPECT_EQ(seconds_until_change(false), quiet_s);
  }
}

TEST(Demand, AnAnnouncedStreamStartsWithItsFirstBacklog) {
  for (const int later_s : {1, 3600}) {
    Demand demand;
    demand.expect_stream(Milliseconds(0));
    EXPECT_FALSE(demand.update(false, Milliseconds(3000), Milliseconds(100)));
    EXPECT_EQ(demand.update(true, Milliseconds(3000), std::chrono::seconds(later_s)), later_s == 1);
  }
}

TEST(Demand, CheckpointsThatWouldWearOutACardStartAStream) {
  for (const int period_s : {5, 300}) {
    Demand demand;
    for (std::chrono::seconds now{0}; now < std::chrono::hours(48);
         now += std::chrono::seconds(period_s)) {
      demand.add_job(now);
      demand.add_checkpoint(10'000'000);
      demand.update(false, Milliseconds(3000), now);
    }
    EXPECT_EQ(demand.is_streaming(), period_s == 5);
  }
}

TEST_F(Ranking, WaitingFramesAskForAnIdleWorker) {
  w.add_worker("w4", true);
  w.run_dry();
  w.workers.at("w4").fuses = true;
  for (const Event& event : w.workers.at("w4").hello()) w.step(event);
  film(5);
  EXPECT_THAT(std::get<protocol::Snapshot>(w.to_manager.back()).late,
              testing::Contains(protocol::LatePartition{w.plan.id(), PartitionName("v01")}));
}

}  // namespace
}  // namespace hyps::hub
