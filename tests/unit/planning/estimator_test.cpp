#include "common/plan/planning/estimator.hpp"

#include <gtest/gtest.h>

#include <algorithm>

#include "common/plan/planning/tuning.hpp"

namespace hyps::planning {
namespace {

Device reporting(const protocol::Pace& pace, const protocol::Condition& condition = {},
                 const std::string& id = "w") {
  protocol::WorkerInfo info;
  info.id = WorkerId(id);
  info.cores = 4;
  return device_of(info, pace, condition);
}

TEST(Estimator, SpeedIsTheBenchmarkOnTheUsableCoresLessOtherLoad) {
  const Device device = reporting({20, 1.5, "pi", 4}, {.slowdown = 2});
  EXPECT_EQ(device.part_of_machine, 0.375);
  EXPECT_EQ(gflops_of(device), 15);
  EXPECT_EQ(speeds_of({device}).at(device.id), 15e9) << "the hub and the planner agree";
}

TEST(Estimator, ASilentWorkerGetsTheOthersSpeedPerCoreOrADefault) {
  const Device silent = reporting({});
  EXPECT_EQ(gflops_of(silent), 4 * tuning::kAssumedGflopsPerCore);
  EXPECT_EQ(speeds_of({silent}).at(silent.id), 4e9 * tuning::kAssumedGflopsPerCore);
  EXPECT_EQ(speeds_of({silent, reporting({3, 4, "", 0}, {}, "other")}).at(silent.id), 12e9);
}

TEST(Estimator, WorkersOfOneMachineShareItsBestBenchmark) {
  const auto speeds = speeds_of({reporting({5, 1, "pi", 4}, {}, "disturbed"),
                                 reporting({8, 2, "pi", 4}, {}, "undisturbed"),
                                 reporting({5, 1, "other", 4}, {}, "elsewhere")});
  EXPECT_EQ(speeds.at(WorkerId("disturbed")), 8e9);
  EXPECT_EQ(speeds.at(WorkerId("undisturbed")), 16e9);
  EXPECT_EQ(speeds.at(WorkerId("elsewhere")), 5e9);
}

TEST(Estimator, ATransferTakesAHopARoundTripAndItsBytes) {
  EXPECT_DOUBLE_EQ(transfer_s(reporting({}, {1000, 2000, 0.04}), 500), 0.002 + 0.04 + 0.25);
}

TEST(Estimator, AnUnknownRateIsThatOfTheOtherDirectionOrADefault) {
  EXPECT_DOUBLE_EQ(byte_times(reporting({}, {.sending_rate = 1000})).arriving_s, 1e-3);
  EXPECT_DOUBLE_EQ(byte_times(reporting({}, {.arriving_rate = 1000})).sending_s, 1e-3);
  Device device = reporting({});
  device.hub.link_rate = 125e6;
  EXPECT_DOUBLE_EQ(byte_times(device).arriving_s, 1 / 12.5e6);
  device.hub.link_rate = 1e6;
  EXPECT_DOUBLE_EQ(byte_times(device).arriving_s, 1e-6);
}

TEST(Estimator, AbsurdTelemetryGivesBoundedEstimates) {
  for (const double value : {1e-300, 1e100, 1e300}) {
    const Device device = reporting({value, value, "pi", 4}, {0, 0, value, std::max(1.0, value)});
    EXPECT_GE(gflops_of(device), 1e-6);
    EXPECT_LE(gflops_of(device), 1e6);
    EXPECT_LT(transfer_s(device, 0), 61);
  }
}

class SpeedWithAModel : public testing::Test {
 protected:
  SpeedWithAModel() { part.cost.flops = 1'000'000'000; }
  // Returns how often the estimate has changed.
  int run(int times, double ms, Milliseconds interval = Milliseconds(500)) {
    int changes = 0;
    for (int i = 0; i < times; ++i) {
      now += interval;
      if (speed.add(device, part, ms / 1000, now)) ++changes;
    }
    return changes;
  }

  Device device = reporting({50, 1, "pi", 4});
  partition::Partition part;
  ModelSpeed speed;
  Milliseconds now{0};
};

TEST_F(SpeedWithAModel, FollowsOnlyLargeAndLastingChanges) {
  EXPECT_EQ(run(4, 100), 0);
  EXPECT_EQ(run(1, 100), 1);
  EXPECT_DOUBLE_EQ(speed.fraction(), 0.2);
  EXPECT_EQ(run(15, 120), 0);
  EXPECT_EQ(run(5, 200), 0);
  EXPECT_EQ(run(10, 200), 1);
  EXPECT_DOUBLE_EQ(speed.fraction(), 0.1);
}

TEST_F(SpeedWithAModel, IgnoresRunsThatSayNothingAboutItsLayers) {
  EXPECT_EQ(run(10, 4), 0) << "too short";
  device.slowdown = 2;
  EXPECT_EQ(run(10, 100), 0) << "under load";
  device = reporting({});
  EXPECT_EQ(run(10, 100), 0) << "without a benchmark";
  device = reporting({50, 1, "pi", 4});
  EXPECT_EQ(run(100, 100, Milliseconds(10)), 0) << "within one second";
  part.kind = partition::Kind::ingest;
  EXPECT_EQ(run(10, 100), 0) << "without layers";
}

}  // namespace
}  // namespace hyps::planning
