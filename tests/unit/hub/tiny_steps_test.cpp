// In a pipeline, ingest and report travel with the stages next to them.
#include <gmock/gmock.h>

#include "tests/unit/hub/world.hpp"

namespace hyps::hub {
namespace {

class TinySteps : public testing::Test {
 protected:
  // The plan is ingest, v01, v03 and report. The planner has put ingest and report on w3.
  TinySteps() {
    const cnn::Value picture{partition::kPictureTensor, cnn::DType::f32, {8}};
    auto& parts = w_.plan.partitions;
    parts.erase(parts.begin() + 2, parts.begin() + 4);
    parts[1].inputs = parts[0].inputs;
    parts[2].inputs = parts[1].outputs;
    parts[0].outputs = {picture};
    parts[3].inputs.push_back(picture);
    w_.plan.objective = partition::Objective::throughput;
    for (const char* id : {"w1", "w2", "w3"}) {
      w_.add_worker(id, true);
      w_.run_dry();
      w_.workers.at(id).goes_on = true;
    }
    w_.deploy();
    protocol::SetRoutes set{w_.plan.id(), {}, ""};
    for (const auto& [name, worker] : {std::pair{"ingest", "w3"},
                                       {"ingest", "w1"},
                                       {"v01", "w1"},
                                       {"v03", "w2"},
                                       {"report", "w3"},
                                       {"report", "w2"}})
      set.routes.push_back({PartitionName(name), WorkerId(worker), 100});
    w_.from_manager(set);
    w_.run_dry();
    w_.beat();
    w_.infer("first");  // It shows that ingest is a small task.
    w_.settle();
    w_.run_dry();
    w_.checkpoints.clear();
  }
  static Config sharing_all_inputs() {
    Config config;
    config.share_inputs_above = 0;
    return config;
  }
  // Delivers the packets, and returns the partitions of each assignment, as "w2: v03 report".
  std::vector<std::string> deliver_all() {
    std::vector<std::string> assignments;
    while (!w_.network.empty()) {
      const World::Packet& packet = w_.network.front();
      if (const auto* one =
              packet.message ? std::get_if<protocol::TaskAssignment>(&*packet.message) : nullptr) {
        std::string& text = assignments.emplace_back(packet.worker + ":");
        for (const Step& step : one->steps) text += " " + step.task.partition.text;
      }
      // A real worker sends the results of a chain in one packet, and so they share a round.
      if (packet.to_hub && packet.worker == "w2" && w_.network.size() > 1 && w_.network[1].to_hub) {
        w_.step_unsettled(packet.event);
        w_.network.pop_front();
      } else {
        w_.deliver_next();
      }
    }
    return assignments;
  }
  void expect_right_result() {
    w_.settle();
    ASSERT_EQ(w_.answers("job").size(), 1U);
    EXPECT_EQ(w_.answers("job")[0]["top"], w_.expected_top("image"));
  }

  World w_{sharing_all_inputs()};
};

TEST_F(TinySteps, TheImageIsSentOnceAndReportIsChained) {
  w_.infer("job");
  EXPECT_THAT(deliver_all(), testing::ElementsAre("w1: ingest", "w1: v01", "w2: v03 report"));
  EXPECT_EQ(w_.times_sent(partition::kImageTensor), 1U);
  expect_right_result();
  EXPECT_EQ(w_.events("job", "stored").size(), 4U);
  EXPECT_EQ(w_.computed("job", "report"), 1);
}

TEST_F(TinySteps, IngestGoesElsewhereIfTheFirstStagesWorkerLacksIt) {
  protocol::SetRoutes set{w_.plan.id(), {}, ""};
  for (const auto& [name, worker] : {std::pair{"ingest", "w3"},
                                     {"ingest", "w2"},
                                     {"v01", "w1"},
                                     {"v03", "w2"},
                                     {"report", "w3"}})
    set.routes.push_back({PartitionName(name), WorkerId(worker), 200});
  w_.from_manager(set);
  w_.run_dry();
  w_.infer("job");
  expect_right_result();
  EXPECT_EQ(w_.times_sent(partition::kImageTensor), 2U);
}

TEST_F(TinySteps, AnIngestThatMayHaveCrashedItsWorkerDoesNotWaitForTheFirstStage) {
  w_.infer("job");
  w_.kill_worker("w1");
  w_.run_dry();
  w_.start_worker("w1");
  expect_right_result();
}

TEST_F(TinySteps, ReportGetsItsOwnAssignmentAfterARestart) {
  w_.infer("job");
  while (w_.events("job", "stored").size() < 2 && w_.deliver_next()) {
  }
  w_.network.clear();
  w_.crash_hub(/*unsynced_kept=*/100);
  w_.start_hub();
  expect_right_result();
  EXPECT_EQ(w_.computed("job", "ingest"), 1);
}

}  // namespace
}  // namespace hyps::hub
