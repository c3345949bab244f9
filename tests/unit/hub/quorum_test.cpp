// Only a quorum votes, and further replicas join the ballot when it cannot decide.
#include <gtest/gtest.h>

#include "tests/unit/hub/world.hpp"

namespace hyps::hub {
namespace {

// It keeps the size, and spares the steps, which are not voted on here.
Blob wrong_layers(const Blob& right) {
  std::string text(right.text());
  if (text.starts_with("t:") || text.starts_with("u#")) text.back() = '!';
  return Blob::of(text);
}

class Quorum : public testing::Test {
 protected:
  using Names = std::vector<std::string>;

  // Only `holders` vote, on v01 or, outside the safe zone, on h02.0. The keeper runs the rest.
  void deploy(partition::Replication replication, const Names& holders, bool are_safe = true) {
    w_.plan.partitions[are_safe ? 1 : 2].replication = replication;
    w_.add_worker("keeper", true);
    for (const std::string& id : holders) w_.add_worker(id, are_safe);
    for (auto& [id, worker] : w_.workers) worker.do_everything();
    greet();
    w_.deploy();
    protocol::SetRoutes set{w_.state().plans.begin()->first, {}, ""};
    for (const auto& part : w_.plan.partitions) {
      for (const std::string& id : part.replication.votes() ? holders : Names{"keeper"})
        set.routes.push_back({part.name, WorkerId(id), ++epoch_});
    }
    w_.from_manager(set);
    w_.pass(1000);
  }
  void greet() {
    for (auto& [id, worker] : w_.workers) {
      for (const Event& event : worker.hello()) w_.step(event);
    }
    w_.run_dry();
  }
  int runs_of(const std::string& worker) {
    int runs = 0;
    for (const auto& [key, count] : w_.workers.at(worker).computed)
      runs += key.partition.text == "v01" ? count : 0;
    return runs;
  }
  void expect_right(const std::string& job) {
    ASSERT_EQ(w_.answers(job).size(), 1U) << job;
    EXPECT_EQ(w_.answers(job)[0]["top"], w_.expected_top("image"));
  }
  void run(int jobs) {
    for (int i = 0; i < jobs; ++i) {
      const std::string job = "job" + std::to_string(jobs_++);
      w_.infer(job);
      w_.settle();
      expect_right(job);
    }
  }
  Names quarantined() { return w_.query("status")["workers_quarantined"]; }

  World w_;
  Epoch epoch_ = 1000;
  int jobs_ = 0;
};

TEST_F(Quorum, TwoOfThreeComputeAndAllTakeTurns) {
  deploy({.replicas = 3, .quorum = 2}, {"w1", "w2", "w3"});
  run(6);
  for (const char* id : {"w1", "w2", "w3"}) EXPECT_EQ(runs_of(id), 4) << id;
}

TEST_F(Quorum, WorkersWithEqualFingerprintsVoteTogether) {
  deploy({.replicas = 3, .quorum = 2}, {"w1", "w2", "w3"});
  w_.workers.at("w1").info.arithmetic = "another";
  greet();
  w_.pass(1000);
  run(3);
  EXPECT_EQ(runs_of("w1"), 0);
}

TEST_F(Quorum, InInt8AnUnlikeWorkerIsNeitherAskedNorAccused) {
  w_.deploys_fast = true;
  deploy({.replicas = 3, .quorum = 2}, {"w1", "w2", "w3", "w4"});
  w_.workers.at("w1").info.arithmetic = "another";
  w_.workers.at("w1").lie = wrong_layers;
  w_.workers.at("w2").lie = wrong_layers;
  greet();
  w_.pass(1000);
  run(3);
  EXPECT_EQ(runs_of("w1"), 0);
  EXPECT_EQ(quarantined(), Names{"w2"});
}

TEST_F(Quorum, InInt8AWorkerThatHasChangedSinceItWasAskedIsNotAccused) {
  w_.deploys_fast = true;
  deploy({partition::Replication::Mode::all, 3, 2}, {"w1", "w2", "w3"});
  w_.workers.at("w1").mute = true;
  w_.infer("job");
  w_.run_dry();
  w_.workers.at("w1").info.arithmetic = "another";
  w_.workers.at("w1").lie = wrong_layers;
  w_.workers.at("w1").mute = false;
  greet();
  w_.pass(5000);
  expect_right("job");
  EXPECT_EQ(runs_of("w1"), 1);
  EXPECT_EQ(quarantined(), Names());
}

TEST_F(Quorum, ATieCostsOneMoreTaskAndNoTime) {
  for (const int replicas : {2, 3}) {
    SCOPED_TRACE(replicas);
    World fresh;
    fresh.plan.partitions[1].replication = {.replicas = replicas, .quorum = 2};
    for (const char* id : {"w1", "w2", "w3"}) fresh.add_worker(id, true);
    fresh.deploy();
    const auto& routes = fresh.state().plans.begin()->second.routes.at(PartitionName("v01"));
    const std::string faulty = routes.front().worker.text;
    fresh.workers.at(faulty).lie = wrong_layers;
    fresh.infer("job");
    fresh.run_dry();
    EXPECT_TRUE(fresh.state().jobs.find(JobId("job")) == nullptr ||
                fresh.state().jobs.find(JobId("job"))->tensors().contains("t"));
    EXPECT_EQ(fresh.computed("job", "v01"), 3);
    EXPECT_EQ(fresh.query("status")["workers_quarantined"], nlohmann::json::array({faulty}));
  }
}

TEST_F(Quorum, ALostReplicaIsReplacedWithoutRepeatingTheOther) {
  deploy({.replicas = 3, .quorum = 2}, {"w1", "w2", "w3"});
  w_.workers.at("w1").mute = true;
  w_.infer("job");
  w_.run_dry();
  EXPECT_EQ(runs_of("w3"), 0);
  w_.kill_worker("w1");
  w_.settle();
  expect_right("job");
  EXPECT_EQ(runs_of("w2"), 1);
  EXPECT_EQ(runs_of("w3"), 1);
}

TEST_F(Quorum, ALateReplicaIsReplacedAndStillJudged) {
  deploy({.replicas = 3, .quorum = 2}, {"w1", "w2", "w3"});
  w_.workers.at("w1").mute = true;
  w_.workers.at("w1").lie = wrong_layers;
  w_.infer("job");
  w_.pass(900);
  EXPECT_EQ(runs_of("w3"), 0);
  w_.pass(1000);
  expect_right("job");
  EXPECT_EQ(quarantined(), Names());
  w_.workers.at("w1").mute = false;
  w_.pass(5000);
  EXPECT_EQ(quarantined(), Names{"w1"});
}

TEST_F(Quorum, TiesDoNotWaitForEachOthersCredits) {
  deploy({.replicas = 3, .quorum = 2}, {"w1", "w2", "w3"});
  for (int i = 0; i < 8; ++i) w_.infer("job" + std::to_string(i));
  w_.workers.at("w2").lie = wrong_layers;
  w_.pass(500);
  for (int i = 0; i < 8; ++i) expect_right("job" + std::to_string(i));
  EXPECT_EQ(quarantined(), Names{"w2"});
}

TEST_F(Quorum, AReserveComesLastOnItsWorkerAndVotesOnlyOnTies) {
  for (auto& part : w_.plan.partitions) {
    if (partition::has_layers(part.kind)) part.cost.weight_bytes = 600 << 20;
  }
  deploy({.replicas = 3, .quorum = 2}, {"w1", "w2", "keeper"});
  EXPECT_EQ(w_.workers.at("keeper").assign->partitions.back().partition.text, "v01");
  run(4);
  EXPECT_EQ(runs_of("keeper"), 0);
  w_.workers.at("w1").lie = wrong_layers;
  run(1);
  EXPECT_EQ(runs_of("keeper"), 1);
  EXPECT_EQ(quarantined(), Names{"w1"});
}

class ForgedDigest
    : public Quorum,
      public testing::WithParamInterface<std::tuple<std::string, partition::Replication::Mode>> {
 protected:
  FakeWorker& deploy_with_forger() {
    deploy({std::get<1>(GetParam()), 3, 2}, {"w1", "w2", "w3"}, /*are_safe=*/false);
    FakeWorker& forger = w_.workers.at(std::get<0>(GetParam()));
    forger.forges_digests = true;
    return forger;
  }
};

TEST_P(ForgedDigest, ThatIsAnnouncedWithItsOwnSecureDigestLosesTheVote) {
  deploy_with_forger().lie = wrong_layers;
  run(3);
  EXPECT_EQ(quarantined(), Names{std::get<0>(GetParam())});
}

TEST_P(ForgedDigest, ThatOnlyTheSentBytesHaveChangesNoResult) {
  deploy_with_forger().send_instead = wrong_layers;
  run(3);
  for (const std::string& id : quarantined()) EXPECT_EQ(id, std::get<0>(GetParam()));
}

TEST_P(ForgedDigest, OfAWorkerThatPretendsToBeOlderChangesNoResult) {
  FakeWorker& forger = deploy_with_forger();
  forger.lie = wrong_layers;
  forger.withholds_secure_digests = true;
  run(3);
  for (const std::string& id : quarantined()) EXPECT_EQ(id, std::get<0>(GetParam()));
}

INSTANTIATE_TEST_SUITE_P(Quorum, ForgedDigest,
                         testing::Combine(testing::Values("w1", "w2", "w3"),
                                          testing::Values(partition::Replication::Mode::majority,
                                                          partition::Replication::Mode::all,
                                                          partition::Replication::Mode::first)));

}  // namespace
}  // namespace hyps::hub
