// Managers are told how fast workers are with the models that they compute.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "services/hub/workers/telemetry.hpp"
#include "world.hpp"

namespace hyps::hub {
namespace {

class PacesOfModels : public testing::Test {
 protected:
  PacesOfModels() {
    for (auto& part : w.plan.partitions) part.cost.flops = 1'000'000'000;
    w.add_worker("w1", true);
    w.run_dry();
    w.from_worker("w1", protocol::Pace{50, 1, "machine", 2});
    w.deploy();
  }
  // So many pictures, each partition in that time.
  void compute(int times, int ms) {
    w.workers.at("w1").compute_us = static_cast<std::uint64_t>(ms) * 1000;
    for (int i = 0; i < times; ++i) {
      w.infer("job" + std::to_string(++jobs_));
      w.settle();
      w.advance(500);
    }
  }
  double told() { return w.query("worker", "w1")["model_gflops"].value("net", 0.0); }

  World w{counted_config()};

 private:
  int jobs_ = 0;
};

TEST_F(PacesOfModels, AreToldAfterSomeRunsAndWhenTheyHaveChanged) {
  compute(4, 100);
  EXPECT_EQ(told(), 0);
  compute(1, 100);
  EXPECT_DOUBLE_EQ(told(), 10);
  w.advance(1000);
  w.run_dry();
  EXPECT_THAT(w.snapshot().reports.at(0).paces,
              testing::ElementsAre(protocol::ModelPace{WorkerId("w1"), 10}));
  compute(3, 200);
  EXPECT_DOUBLE_EQ(told(), 10) << "it may be a moment";
  compute(8, 200);
  EXPECT_DOUBLE_EQ(told(), 5);
  compute(15, 180);
  EXPECT_DOUBLE_EQ(told(), 5) << "it is about the same";
}

TEST_F(PacesOfModels, AreWhatTheyAreWithoutOtherPrograms) {
  compute(5, 100);
  compute(7, 500);  // a load that is not told yet
  w.from_worker("w1", protocol::Condition{0, 0, 0, 5});
  compute(20, 500);
  EXPECT_DOUBLE_EQ(told(), 10);
}

TEST_F(PacesOfModels, ComeFromLayersThatTakeAWhile) {
  compute(10, 4);
  EXPECT_EQ(told(), 0);
}

TEST_F(PacesOfModels, FollowADeviceThatGrowsHot) {
  compute(5, 100);
  w.from_worker("w1", protocol::Pace{25, 1, "machine", 2});
  EXPECT_DOUBLE_EQ(told(), 5);
}

TEST_F(PacesOfModels, AreNotKnownWhereWorkersShareTheirCores) {
  w.add_worker("w2", false);
  w.run_dry();
  w.from_worker("w2", protocol::Pace{50, 2, "machine", 2});
  compute(10, 100);
  EXPECT_EQ(told(), 0);
}

TEST_F(PacesOfModels, AreKnownWhereTheMachineIsNot) {
  w.add_worker("w2", false);
  w.run_dry();
  for (const char* worker : {"w1", "w2"}) w.from_worker(worker, protocol::Pace{50, 2, "", 2});
  compute(5, 100);
  EXPECT_DOUBLE_EQ(told(), 10);
}

TEST_F(PacesOfModels, ComeWithTheMedianTimeOfEachStep) {
  const auto steps = [&] {
    w.to_manager.clear();
    w.from_manager(protocol::ServiceHello{"manager"});
    w.advance(1000);
    w.run_dry();
    return w.snapshot().reports.at(0).costs.steps;
  };
  const auto take = [](double seconds) {
    using testing::Field;
    return testing::AllOf(
        testing::Contains(Field(&protocol::StepTime::decodes, true)),
        testing::Each(Field(&protocol::StepTime::seconds, testing::DoubleEq(seconds))));
  };
  compute(1, 900);
  compute(3, 100);
  EXPECT_THAT(steps(), testing::IsEmpty());
  compute(1, 100);
  EXPECT_THAT(steps(), take(0.1));
  w.from_worker("w1", protocol::Condition{0, 0, 0, 5});
  compute(20, 500);
  EXPECT_THAT(steps(), take(0.1)) << "other programs do not count";
  w.from_worker("w1", protocol::Pace{25, 1, "machine", 2});
  EXPECT_THAT(steps(), take(0.2)) << "the device has become slower";
}

TEST_F(PacesOfModels, GoWithTheirModel) {
  compute(5, 100);
  w.request(protocol::Remove{1, kNet});
  w.run_dry();
  EXPECT_TRUE(w.query("worker", "w1")["model_gflops"].empty());
}

}  // namespace
}  // namespace hyps::hub
