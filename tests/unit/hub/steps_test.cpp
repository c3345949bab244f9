// Votes on ingest and report.
#include "common/cluster/protocol/steps.hpp"

#include <gmock/gmock.h>

#include "world.hpp"

namespace hyps::hub {
namespace {

class VotedSteps : public testing::Test {
 protected:
  void SetUp() override {
    w.plan = uncut_plan();
    partition::replicate(w.plan, {.replicas = 3, .quorum = 2});
    for (const char* id : {"w1", "w2", "w3"}) w.add_worker(id, true);
    w.deploy();
  }
  void set_numerics(const std::string& id, const std::string& processor = "a",
                    const std::string& decoders = "x") {
    FakeWorker& worker = w.workers.at(id);
    worker.info.arithmetic = processor + std::string(protocol::kStepsRevision) + decoders;
    for (const Event& event : worker.hello()) w.step(event);
    w.run_dry();
  }
  void route_steps() {
    protocol::SetRoutes set{w.plan.id(), {}, ""};
    for (const auto& part : w.plan.partitions) {
      for (const auto& [id, worker] : w.workers)
        set.routes.push_back({part.name, WorkerId(id), 100 + set.routes.size()});
    }
    w.from_manager(set);
    w.run_dry();
  }
  void vote_on_steps() {
    for (const char* id : {"w1", "w2", "w3"}) set_numerics(id);
    route_steps();
  }
  // Makes the worker wrong about the given output of every job.
  void corrupt(const std::string& id, std::size_t partition) {
    std::map<std::string, Blob> tensors{{partition::kImageTensor, Blob::copy_of("image")}};
    for (std::size_t i = 0; i <= partition; ++i) tensors = compute(w.plan.partitions[i], tensors);
    w.workers.at(id).lie = [target = tensors.begin()->second](const Blob& right) {
      return right == target ? wrong(right) : right;
    };
  }
  // Runs a job, and returns its number of votes.
  int run() {
    const std::string job = "job" + std::to_string(++jobs);
    w.infer(job);
    w.settle();
    w.run_dry();
    EXPECT_EQ(w.answers(job).at(0)["top"], w.expected_top("image"));
    return w.answers(job).at(0).value("votes", 0);
  }
  std::string status(const char* key) { return w.query("status")[key].dump(); }

  World w;
  int jobs = 0;
};

TEST_F(VotedSteps, TheStatusNamesAStepWithTooFewWorkers) {
  for (const char* id : {"w1", "w2", "w3"}) set_numerics(id);
  EXPECT_EQ(run(), 1);
  EXPECT_THAT(status("advice"),
              testing::ContainsRegex("no vote on ingest, report.*needs 3 workers"));
}

TEST_F(VotedSteps, TheLastWorkerDoesNotDecodeAlone) {
  vote_on_steps();
  w.kill_worker("w2");
  w.kill_worker("w3");
  w.infer("job");
  w.run_dry();
  EXPECT_EQ(w.computed("job", "ingest"), 0);
}

TEST_F(VotedSteps, AWrongReportIsProofOnAnyProcessor) {
  vote_on_steps();
  set_numerics("w1", "b", "y");
  corrupt("w1", 2);
  run();
  EXPECT_EQ(status("workers_quarantined"), R"(["w1"])");
}

TEST_F(VotedSteps, ADifferentImageIsProofOnlyAmongEqualDecoders) {
  vote_on_steps();
  set_numerics("w1", "b", "y");
  corrupt("w1", 0);
  run();
  EXPECT_EQ(status("workers_quarantined"), "[]");
  set_numerics("w1", "b", "x");
  run();
  EXPECT_EQ(status("workers_quarantined"), R"(["w1"])");
  // Its right outputs at the later steps do not count towards its release.
  EXPECT_EQ(w.state().workers.reputation(WorkerId("w1")).in_a_row, 0U);
}

TEST(NetworkThatDecodes, ProvesAWorkerFaultyOnlyAmongEqualDecoders) {
  for (const std::string decoders : {"x", "y"}) {
    World w;
    w.plan = uncut_plan();
    auto& inputs = w.plan.partitions[1].inputs;
    inputs.insert(inputs.begin(), w.plan.partitions[0].inputs[0]);
    partition::replicate(w.plan, {.replicas = 3, .quorum = 2});
    for (const std::string id : {"w1", "w2", "w3"}) {
      w.add_worker(id, true);
      w.run_dry();
      FakeWorker& worker = w.workers.at(id);
      worker.info.arithmetic =
          std::string(protocol::kStepsRevision) + (id == "w2" ? decoders : "x");
      for (const Event& event : worker.hello()) w.step(event);
    }
    w.deploy();
    w.workers.at("w2").lie = [](const Blob& right) {
      return right.text().starts_with('{') ? right : wrong(right);
    };
    w.infer("job", "\xff\xd8\xff a damaged JPEG");
    w.pass(500);
    w.route_all();
    w.settle();
    EXPECT_EQ(w.answers("job").at(0)["state"], "done");
    EXPECT_EQ(w.state().workers.is_quarantined(WorkerId("w2")), decoders == "x");
  }
}

TEST_F(VotedSteps, OnlyAQuorumCanRejectAnImage) {
  vote_on_steps();
  const protocol::TaskFailure rejection{{}, 0, protocol::FailureCode::bad_input, "not an image"};
  w.workers.at("w1").fail_with = rejection;
  EXPECT_EQ(run(), 3);
  EXPECT_THAT(status("problem"), testing::HasSubstr("w1 cannot run net"));
  w.kill_worker("w3");
  w.workers.at("w1").fail_with = w.workers.at("w2").fail_with = rejection;
  w.infer("bad");
  w.settle();
  EXPECT_EQ(w.answers("bad").at(0)["error"], "not an image");
}

}  // namespace
}  // namespace hyps::hub
