// A job that one worker cannot finish, or that a vote cannot decide, gets another chance.
#include <gmock/gmock.h>

#include "world.hpp"

namespace hyps::hub {
namespace {

class SecondTry : public testing::Test {
 protected:
  // The first worker has all partitions.
  void begin(std::uint64_t second_memory = 1U << 30U) {
    w.add_worker("w1", true);
    w.deploy();
    w.add_worker("w2", true);
    w.run_dry();
    w.workers.at("w2").info.memory_bytes = second_memory;
    for (const Event& event : w.workers.at("w2").hello()) w.step(event);
  }
  // One of three replicas is away, and another computes wrongly.
  void begin_tie() {
    partition::replicate(w.plan, {partition::Replication::Mode::majority, 3, 2});
    for (const char* id : {"w3", "w2", "w1"}) w.add_worker(id, true);
    w.deploy();
    w.kill_worker("w3");
    w.workers.at("w2").lie = wrong;
    w.infer("job");
  }
  // As a manager does for the hub's requests.
  void add_backups() {
    protocol::SetRoutes set{w.plan.id(), {}, ""};
    for (const auto& part : w.plan.partitions) {
      set.routes.push_back(w.state().plans.at(w.plan.id()).routes_of(part.name).front());
      set.routes.push_back({part.name, WorkerId("w2"), 100});
    }
    w.from_manager(set);
  }
  void fail_with(const char* worker, FailureCode code) {
    w.workers.at(worker).fail_with = protocol::TaskFailure{{}, 0, code, "it cannot"};
  }
  std::string outcome() {
    w.settle();
    const nlohmann::json answer = w.answers("job").at(0);
    return answer.value("error_code", answer["state"]);
  }

  static constexpr FailureCode kTooLarge = FailureCode::no_memory;
  static constexpr FailureCode kOverflow = FailureCode::not_finite;
  World w;
};

TEST_F(SecondTry, ALargePhotoGoesToAWorkerWithMoreMemory) {
  begin(2U << 30U);
  fail_with("w1", kTooLarge);
  w.infer("job");
  w.pass(500);
  EXPECT_TRUE(w.state().crowds.contains({w.plan.id(), PartitionName("ingest")}));
  w.workers.at("w1").fail_with.reset();
  add_backups();
  EXPECT_EQ(outcome(), "done");
  EXPECT_EQ(w.workers.at("w2").computed.count({JobId("job"), w.plan.id(), PartitionName("ingest")}),
            1U);
}

TEST_F(SecondTry, TheManagerIsAskedForMoreWorkersThanAreTooSmall) {
  begin(2U << 30U);
  w.add_worker("w3", true);
  fail_with("w1", kTooLarge);
  w.infer("job");
  w.pass(500);
  EXPECT_EQ(w.state().crowds.at({w.plan.id(), PartitionName("ingest")}).wanted, 2);
}

TEST_F(SecondTry, ThePhotoIsAtFaultOnlyIfNoWorkerHasMoreMemory) {
  begin();
  fail_with("w1", kTooLarge);
  w.infer("job");
  EXPECT_EQ(outcome(), "input_too_large");
}

TEST_F(SecondTry, TheClusterIsAtFaultWhileTheLargerWorkerIsAway) {
  begin(2U << 30U);
  w.kill_worker("w2");
  fail_with("w1", kTooLarge);
  w.infer("job");
  EXPECT_EQ(outcome(), "no_memory");
}

TEST_F(SecondTry, AnOverflowOnOneWorkerCostsNoResult) {
  begin();
  w.workers.at("w1").lie = wrong;
  w.infer("job");
  while (w.events("job", "started").back()["partition"] != "report") ASSERT_TRUE(w.deliver_next());
  fail_with("w1", kOverflow);
  w.pass(500);
  add_backups();
  ASSERT_EQ(outcome(), "done");
  EXPECT_EQ(w.answers("job")[0]["top"], w.expected_top("image")) << "all its work was repeated";
}

TEST_F(SecondTry, AnOverflowOnTwoWorkersFailsTheJob) {
  begin();
  add_backups();
  fail_with("w1", kOverflow);
  fail_with("w2", kOverflow);
  w.infer("job");
  EXPECT_EQ(outcome(), "not_finite");
  EXPECT_EQ(w.events("job", "started").size(), 2U);
  EXPECT_EQ(w.query("status")["problem"], "") << "no worker counts as failing";
}

TEST_F(SecondTry, ATiedVoteWaitsForTheMissingReplica) {
  begin_tie();
  w.pass(100'000);
  EXPECT_THAT(w.query("status")["models"][0].value("problem", ""),
              testing::HasSubstr("replicas disagree"));
  EXPECT_LE(w.events("job", "vote").size(), 8U);
  w.start_worker("w3");
  w.pass(500);
  w.route_all();
  EXPECT_EQ(outcome(), "done");
  EXPECT_TRUE(w.state().workers.is_quarantined(WorkerId("w2")));
}

TEST_F(SecondTry, ATiedVoteDoesNotWaitForEver) {
  begin_tie();
  w.pass(600'000);
  EXPECT_TRUE(w.answers("job").empty());
  w.pass(600'000);
  EXPECT_EQ(outcome(), "task_failed");
  w.query(protocol::kForgetWorker, "w3");
  w.infer("next");
  w.settle();
  EXPECT_EQ(w.answers("next").size(), 1U) << "no third worker is left to wait for";
}

}  // namespace
}  // namespace hyps::hub
