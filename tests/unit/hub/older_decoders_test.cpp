// During an upgrade, a worker of an earlier release refuses the formats that it does not know.
#include <gmock/gmock.h>

#include "common/cluster/protocol/steps.hpp"
#include "world.hpp"

namespace hyps::hub {
namespace {

class OlderDecoders : public testing::Test {
 protected:
  // Earlier releases read at most 64 megapixels.
  static constexpr const char* kRecentImage = "P6 9000 9000 255\n";

  // The older workers refuse every image.
  void add_workers(int older, int upgraded) {
    for (int i = 1; i <= older + upgraded; ++i) {
      const std::string id = "w" + std::to_string(i);
      w.add_worker(id, true);
      w.run_dry();
      FakeWorker& worker = w.workers.at(id);
      worker.info.arithmetic =
          i <= older ? " steps1/x" : std::string(protocol::kStepsRevision) + "x";
      if (i <= older) worker.fail_with = protocol::TaskFailed{{}, 0, true, "not an image"};
      for (const Event& event : worker.hello()) w.step(event);
    }
  }
  // Gives each of these workers every partition.
  void route_to(const std::vector<std::string>& workers) {
    protocol::SetRoutes set{w.plan.id(), {}, ""};
    for (const auto& part : w.plan.partitions) {
      for (const std::string& id : workers)
        set.routes.push_back({part.name, WorkerId(id), ++epoch});
    }
    w.from_manager(set);
    w.run_dry();
  }
  // Only the voted network reads the image, and the last worker runs the other steps.
  void deploy_voted(int older, int upgraded) {
    w.plan = uncut_plan();
    auto& inputs = w.plan.partitions[1].inputs;
    inputs.insert(inputs.begin(), w.plan.partitions[0].inputs[0]);
    partition::replicate(w.plan, {.replicas = 3, .quorum = 2});
    add_workers(older, upgraded);
    w.deploy();
    protocol::SetRoutes set{w.plan.id(), {}, ""};
    for (const auto& part : w.plan.partitions) {
      for (const char* id : {"w1", "w2", "w3"}) {
        if (part.replication.votes() || id == std::string("w3"))
          set.routes.push_back({part.name, WorkerId(id), ++epoch});
      }
    }
    w.from_manager(set);
    w.run_dry();
  }
  std::string outcome_of(const std::string& job) {
    w.settle();
    const nlohmann::json answer = w.answers(job).at(0);
    return answer.value("error_code", answer["state"]);
  }

  World w;
  Epoch epoch = 100;
};

TEST_F(OlderDecoders, LeaveTheImageToAnUpgradedWorker) {
  add_workers(2, 1);
  w.deploy();
  route_to({"w1"});
  w.infer("job", kRecentImage);
  w.pass(500);
  EXPECT_EQ(w.state().crowds.at({w.plan.id(), PartitionName("ingest")}).wanted, 2);
  route_to({"w3"});
  EXPECT_EQ(outcome_of("job"), "done");
  EXPECT_EQ(w.query("status")["problem"], "");
}

TEST_F(OlderDecoders, HaveTheLastWordOnlyOnFormatsThatTheyKnow) {
  add_workers(1, 0);
  w.deploy();
  w.infer("recent", kRecentImage);
  EXPECT_EQ(outcome_of("recent"), "task_failed");
  EXPECT_THAT(w.answers("recent")[0].value("error", ""), testing::HasSubstr("earlier release"));
  w.infer("damaged", "P6 9 9 255\n");
  EXPECT_EQ(outcome_of("damaged"), "bad_input");
}

TEST_F(OlderDecoders, AreNotBlamedInAVote) {
  deploy_voted(1, 2);
  for (const char* job : {"a", "b", "c", "d"}) {
    w.infer(job, kRecentImage);
    EXPECT_EQ(outcome_of(job), "done");
  }
  EXPECT_THAT(w.query("status").value("problem", ""),
              testing::Not(testing::HasSubstr("w1 cannot")));
  EXPECT_FALSE(w.state().workers.is_quarantined(WorkerId("w1")));
}

TEST_F(OlderDecoders, AreNoQuorumAgainstTheImage) {
  deploy_voted(2, 1);
  w.infer("job", kRecentImage);
  w.pass(60'000);
  EXPECT_EQ(outcome_of("job"), "task_failed");
  EXPECT_THAT(w.answers("job")[0].value("error", ""), testing::HasSubstr("earlier release"));
}

}  // namespace
}  // namespace hyps::hub
