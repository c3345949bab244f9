// How the hub feeds the stages of a split network.
#include <gmock/gmock.h>

#include "services/hub/scheduler/capacity.hpp"
#include "tests/unit/hub/world.hpp"

namespace hyps::hub {
namespace {

class PipelineStages : public testing::Test {
 protected:
  // Both workers hold every stage, and compute it in 100 ms.
  PipelineStages() {
    w_.plan.objective = partition::Objective::throughput;
    for (auto& part : w_.plan.partitions) part.cost = {1000, 4000, 1'000'000'000};
    protocol::SetRoutes copies{w_.plan.id(), {}, ""};
    for (const char* id : {"w1", "w2"}) {
      w_.add_worker(id, true);
      w_.run_dry();
      FakeWorker& worker = w_.workers.at(id);
      worker.info.max_batch = 8;
      worker.compute_us = 100'000;
      w_.from_worker(id, protocol::Hello{worker.info});
      for (const auto& part : w_.plan.partitions)
        copies.routes.push_back({part.name, WorkerId(id), 100});
    }
    w_.deploy();
    w_.from_manager(copies);
    w_.run_dry();
    w_.beat();
    w_.run_dry();
  }
  static Config hub_on_pi1() {
    Config config = counted_config();
    config.machine = "pi1";
    config.cores = 4;
    return config;
  }
  [[nodiscard]] std::int64_t running_jobs() const {
    return max_running_jobs(w_.state(), w_.state().plans.at(w_.plan.id()));
  }

  World w_{hub_on_pi1()};
};

TEST_F(PipelineStages, SlowTransfersDoubleTheCredits) {
  w_.infer("quick");
  w_.settle();
  EXPECT_EQ(running_jobs(), 4);
  w_.infer("slow");
  while (w_.answers("slow").empty() && w_.deliver_next()) {
    w_.now.steady += Milliseconds(100);
  }
  EXPECT_EQ(running_jobs(), 8);
}

TEST_F(PipelineStages, AWorkerBesideTheHubYieldsToAnIdleOne) {
  w_.from_worker("w2", protocol::Pace{10, 1, "pi2", 1});
  for (const auto& [machine, expected] : {std::pair{"pi1", "w2"}, {"pi3", "w1"}}) {
    w_.from_worker("w1", protocol::Pace{9, 1, machine, 1});
    w_.infer(machine);
    w_.settle();
    EXPECT_EQ(w_.events(machine, "started").at(0)["worker"], expected);
  }
}

TEST_F(PipelineStages, AStreamDoesNotMakeLinksSeemSlower) {
  const auto report = [&](std::uint64_t rate) {
    w_.from_worker("w1", protocol::Condition{.arriving_rate = rate});
    return w_.state().workers.at(WorkerId("w1")).device.arriving_rate;
  };
  EXPECT_EQ(report(8000), 8000);
  EXPECT_EQ(report(4000), 4000);
  w_.infer("first");
  w_.infer("second");
  for (int ms = 0; ms <= w_.config.help_after_ms; ms += 100) w_.advance(100);
  EXPECT_EQ(report(1000), 4000);
  EXPECT_EQ(report(9000), 9000);
  w_.from_worker("w1", protocol::Heartbeat{.incarnation = w_.workers.at("w1").info.incarnation,
                                           .arriving_rate = 1100});
  EXPECT_EQ(report(1000), 1000) << "Its peak rate confirms that the link itself is slow.";
}

TEST_F(PipelineStages, ALinkThatIsFirstMeasuredInAStreamIsJudgedByItsOtherDirection) {
  w_.from_worker("w1", protocol::Condition{.arriving_rate = 8'000'000});
  w_.infer("first");
  w_.infer("second");
  for (int ms = 0; ms <= w_.config.help_after_ms; ms += 100) w_.advance(100);
  bus::Arrival slow;
  slow.took = Milliseconds(1000);
  slow.passed_bytes = 100'000;
  for (const char* worker : {"w1", "w2"}) w_.step(TensorArrived{{bus::Role::worker, worker}, slow});
  EXPECT_EQ(w_.state().workers.at(WorkerId("w1")).device.sending_rate, 8'000'000);
  EXPECT_EQ(w_.state().workers.at(WorkerId("w2")).device.sending_rate, 0);
  bus::Arrival fast = slow;
  fast.passed_bytes = 100'000'000;
  for (int i = 0; i < 4; ++i) w_.step(TensorArrived{{bus::Role::worker, "w2"}, fast});
  EXPECT_GT(w_.state().workers.at(WorkerId("w2")).device.sending_rate, 12'500'000);
}

TEST_F(PipelineStages, ManagersLearnWhereTheHubRuns) {
  w_.from_manager(protocol::ServiceHello{"manager"});
  w_.advance(1000);
  EXPECT_EQ(w_.snapshot().hub.machine, "pi1");
  EXPECT_EQ(w_.snapshot().hub.cores, 4);
  EXPECT_EQ(w_.query("status")["machine"], "pi1");
}

}  // namespace
}  // namespace hyps::hub
