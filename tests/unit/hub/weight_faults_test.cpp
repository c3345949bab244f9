// A worker reports that one of its loaded weights has changed.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tests/unit/hub/world.hpp"

namespace hyps::hub {
namespace {

class WeightFaults : public testing::Test {
 protected:
  WeightFaults() {
    for (const char* id : {"w1", "w2"}) w_.add_worker(id, true);
    w_.deploy();
  }
  void report(const std::string& worker, std::uint64_t number) {
    w_.from_worker(
        worker, protocol::Heartbeat{.incarnation = w_.workers.at(worker).info.incarnation,
                                    .fault = {number, w_.plan.id(), PartitionName("v01"), 20'000}});
    w_.pass(100);
  }
  bool is_avoided(const std::string& worker) {
    return w_.state().health.avoided().contains({WorkerId(worker), kNet});
  }

  World w_;
};

TEST_F(WeightFaults, AreOneIncidentThatSaysSinceWhenResultsAreInDoubt) {
  for (int i = 0; i < 5; ++i) report("w1", 1);
  const auto incidents = w_.query("incidents")["incidents"];
  ASSERT_EQ(incidents.size(), 1U);
  EXPECT_THAT(incidents[0].dump(), testing::HasSubstr("v01 of net"));
  EXPECT_THAT(incidents[0].dump(), testing::HasSubstr("since 2023-11-14 22:13:00 UTC"));
  EXPECT_FALSE(is_avoided("w1"));
}

TEST_F(WeightFaults, MakeUnfinishedJobsRepeatTheWorkersTasks) {
  const auto& routes = w_.state().plans.begin()->second.routes;
  const std::string faulty = routes.at(PartitionName("v01")).front().worker.text;
  w_.workers.at(faulty).lie = [](const Blob& right) {
    return right.text().starts_with("t:") ? wrong(right) : right;
  };
  w_.infer("job");
  while (!w_.state().jobs.find(JobId("job"))->tensors().contains("t"))
    ASSERT_TRUE(w_.deliver_next());
  w_.workers.at(faulty).lie = nullptr;
  report(faulty, 1);
  w_.settle();
  ASSERT_EQ(w_.answers("job").size(), 1U);
  EXPECT_EQ(w_.answers("job")[0]["top"], w_.expected_top("image"));
}

TEST_F(WeightFaults, ThreeInADayKeepAWorkerAvoidedUntilItRestarts) {
  report("w1", 1);
  report("w1", 2);
  EXPECT_FALSE(is_avoided("w1"));
  report("w1", 3);
  w_.infer("job");
  w_.settle();
  w_.pass(120'000);
  EXPECT_TRUE(is_avoided("w1"));
  EXPECT_THAT(w_.query("status").dump(), testing::HasSubstr("its weights keep changing"));
  w_.kill_worker("w1");
  w_.start_worker("w1");
  w_.pass(1000);
  EXPECT_FALSE(is_avoided("w1"));
}

TEST_F(WeightFaults, ThatAreDaysApartDoNotAddUp) {
  for (std::uint64_t number = 1; number <= 4; ++number) {
    report("w1", number);
    w_.now.steady += Milliseconds(13 * 3'600'000);
  }
  EXPECT_FALSE(is_avoided("w1"));
}

}  // namespace
}  // namespace hyps::hub
