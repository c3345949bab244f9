// Background checks find a faulty worker without replicas, and accuse nobody else.
#include <gmock/gmock.h>

#include "copies.hpp"

namespace hyps::hub {
namespace {

using nlohmann::json;
using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;

class CheckedWorld : public World {
 public:
  explicit CheckedWorld(Config configuration = counted_config())
      : World(std::move(configuration)) {}

  void begin(int safe = 3, int open = 0) {
    for (int i = 1; i <= safe + open; ++i) add_worker("w" + std::to_string(i), i <= safe);
    deploy();
  }
  // Sends one image per second, and each is another one.
  void stream(int seconds) {
    for (int i = 0; i < seconds; ++i) {
      const std::string id = "job" + std::to_string(sent++);
      infer(id, "the image of " + id);
      pass(1000);
    }
  }
  // Returns the seconds until a worker was quarantined.
  int stream_until_quarantine(int most = 120) {
    int seconds = 0;
    for (; seconds < most && accused().empty(); ++seconds) stream(1);
    return seconds;
  }
  [[nodiscard]] std::vector<std::string> accused() const {
    std::vector<std::string> names;
    for (const auto& [id, reputation] : state().workers.reputations()) {
      if (reputation.lies > 0) names.push_back(id.text);
    }
    return names;
  }
  [[nodiscard]] std::string holder(const std::string& partition) const {
    return state().plans.begin()->second.routes.at(PartitionName(partition)).front().worker.text;
  }
  // The worker gets only the output with this name wrong.
  void corrupt(const std::string& worker, const std::string& tensor) {
    workers.at(worker).lie = [tensor](const Blob& right) {
      std::string text(right.text());
      const std::size_t at = text.find(tensor + ":");
      if (at == 0 || (at != std::string::npos && tensor == partition::kAnswerTensor))
        text[at + tensor.size() + 1] = 'x';
      return Blob::of(std::move(text));
    };
  }
  int checks_of(const std::string& worker) {
    return query("worker", worker)["reputation"]["checks"];
  }
  std::set<std::string> jobs_in_doubt() {
    std::set<std::string> ids;
    const json reply = query("jobs_in_doubt");
    for (const json& job : reply["jobs"]) ids.insert(job["job"].get<std::string>());
    return ids;
  }
  [[nodiscard]] bool is_wrong(const std::string& job) const {
    return answers(job).at(0)["top"] != expected_top("the image of " + job);
  }

  int sent = 0;
};

TEST(BackgroundChecks, FindEachPartitionsFaultWithinAMinuteAndNobodyElses) {
  for (const partition::Partition& part : diamond_plan().partitions) {
    SCOPED_TRACE(part.name.text);
    CheckedWorld w;
    w.begin();
    w.stream(15);
    const std::string worker = w.holder(part.name.text);
    w.corrupt(worker, part.outputs[0].name);
    EXPECT_LE(w.stream_until_quarantine(), 60);
    EXPECT_THAT(w.accused(), ElementsAre(worker));
    EXPECT_EQ(w.query("status")["workers_quarantined"], json::array({worker}));
  }
}

TEST(BackgroundChecks, CoverFramesWhoseFeatureMapsStayOnTheirWorker) {
  CheckedWorld w;
  w.begin();
  for (auto& [id, worker] : w.workers) worker.do_everything();
  const auto files = w.send_deploy(kNet, w.state().models.at(kNet).files, {.durability = "none"});
  w.from_manager(protocol::SetPlan{kNet, files, partition::to_json(w.plan), {}});
  protocol::SetRoutes routes{w.plan_id(), {}, ""};
  for (const auto& part : w.plan.partitions)
    routes.routes.push_back({part.name, WorkerId("w1"), 99});
  w.from_manager(routes);
  w.pass(2000);
  w.corrupt("w1", "t");
  EXPECT_LE(w.stream_until_quarantine(), 60);
  EXPECT_EQ(w.answers("job0").at(0)["durability"], "none");
  EXPECT_THAT(w.accused(), ElementsAre("w1"));
}

TEST(BackgroundChecks, PassEveryBusyWorkerEachMinuteAndStayInvisible) {
  CheckedWorld w;
  w.begin();
  std::map<std::string, int> before;
  for (int minute = 0; minute < 3; ++minute) {
    w.stream(60);
    for (const std::string& id : w.alive) {
      const int checks = w.checks_of(id);
      EXPECT_GT(checks, std::exchange(before[id], checks)) << id;
    }
  }
  EXPECT_THAT(w.accused(), IsEmpty());
  EXPECT_EQ(w.query("status")["jobs_done"], w.sent);
  EXPECT_EQ(w.query("status")["problem"], "");
  EXPECT_EQ(w.answers("job100").size(), 1U);
  EXPECT_TRUE(w.state().checks.awaited.empty());
}

TEST(BackgroundChecks, TakeAtMostThreePercentOfEachWorkersTime) {
  constexpr int kSeconds = 600;
  constexpr double kTaskSeconds = 2;
  CheckedWorld w;
  w.checks_each_step = false;
  w.begin();
  for (auto& [id, worker] : w.workers) worker.compute_us = 2'000'000;
  w.stream(kSeconds);
  for (const auto& [id, worker] : w.workers) {
    const auto checks = std::ranges::count_if(
        worker.computed, [](const auto& task) { return !task.first.job.text.starts_with("job"); });
    EXPECT_GT(checks, 0) << id;
    EXPECT_LE(static_cast<double>(checks) * kTaskSeconds, 0.03 * kSeconds) << id;
  }
}

// Unequal workers share a camera, and each takes long for a frame.
class BusyCamera : Copies {
 public:
  explicit BusyCamera(const Config& config) : Copies(config) {}

  double results_in(int seconds) {
    w.checks_each_step = false;
    w.workers.at("w1").compute_us = 2'000'000;
    w.workers.at("w3").compute_us = 500'000;
    for (int frame = 0; frame < 10 * seconds; ++frame) {
      send(std::to_string(frame), "newest");
      pass(100);
    }
    return w.query("status")["jobs_done"];
  }

 private:
  void TestBody() override {}
};

TEST(BackgroundChecks, CostACameraAtMostThreePercentOfItsResults) {
  const double checked = BusyCamera(counted_config()).results_in(600);
  const double unchecked = BusyCamera(unchecked_config()).results_in(600);
  EXPECT_GE(checked, 0.97 * unchecked);
  EXPECT_LT(checked, unchecked);
}

TEST(BackgroundChecks, CostNothingWhenOffOrForAFewImages) {
  for (const auto& [config, seconds] :
       {std::pair(unchecked_config(), 60), std::pair(counted_config(), 5)}) {
    CheckedWorld w(config);
    w.begin();
    w.stream(seconds);
    w.pass(60'000);
    EXPECT_TRUE(w.ballots.empty() && w.state().checks.held.empty());
  }
}

TEST(BackgroundChecks, AFaultyWitnessIsOutvotedToo) {
  CheckedWorld w;
  w.plan = uncut_plan();
  w.begin(5);
  w.stream(15);
  const auto is_only_a_witness = [&](const auto& entry) { return entry.first.text > "w3"; };
  const auto& held = w.state().checks.held;
  const auto witness = std::ranges::find_if(held, is_only_a_witness);
  ASSERT_NE(witness, held.end());
  const std::string worker = witness->first.text;
  w.workers.at(worker).lie = wrong;
  w.stream_until_quarantine();
  EXPECT_THAT(w.accused(), ElementsAre(worker));
  EXPECT_THAT(w.jobs_in_doubt(), IsEmpty());
}

TEST(BackgroundChecks, TwoWorkersReportADisputeUntilAThirdDecides) {
  CheckedWorld w;
  w.begin(2);
  const std::string worker = w.holder("v01");
  w.corrupt(worker, "t");
  w.stream(60);
  EXPECT_THAT(w.accused(), IsEmpty());
  EXPECT_THAT(w.query("status").value("problem", ""), HasSubstr("it takes a third worker"));
  EXPECT_THAT(w.query("incidents").dump(), HasSubstr("the results of " + worker + " are disputed"));
  w.add_worker("w3", true);
  w.stream_until_quarantine();
  EXPECT_THAT(w.accused(), ElementsAre(worker));
  w.pass(2000);
  EXPECT_TRUE(w.state().checks.disputes.empty());
}

TEST(BackgroundChecks, KeepImagesInTheSafeZoneWhichOthersCannotOutvote) {
  CheckedWorld w;
  w.begin(1, 3);
  for (const char* id : {"w2", "w3", "w4"}) w.workers.at(id).lie = wrong;
  w.stream(120);
  EXPECT_THAT(w.accused(), testing::Not(testing::Contains("w1")));
  for (const char* id : {"w2", "w3", "w4"}) {
    for (const auto& [key, times] : w.workers.at(id).computed)
      EXPECT_THAT(key.partition.text, testing::StartsWith("h02"));
  }
}

TEST(BackgroundChecks, AMuteOrDeadWitnessDelaysNoJobAndIsReplaced) {
  for (const bool dies : {false, true}) {
    CheckedWorld w;
    w.plan = uncut_plan();
    w.begin(6);
    for (const char* id : {"w4", "w5", "w6"}) w.workers.at(id).mute = true;
    w.stream(15);
    ASSERT_FALSE(w.state().checks.awaited.empty());
    for (const char* id : {"w4", "w5", "w6"}) {
      if (dies) w.kill_worker(id);
    }
    w.stream(300);
    EXPECT_EQ(w.query("status")["jobs_done"], w.sent);
    EXPECT_THAT(w.accused(), IsEmpty());
    EXPECT_GT(w.checks_of(w.holder("v01")), 0);
  }
}

TEST(BackgroundChecks, EveryWrongResultIsInDoubtAndOutlastsRetentionAndRestarts) {
  Config config = counted_config();
  config.keep_finished_jobs = 50;
  CheckedWorld w(config);
  w.begin(4);
  w.stream(50);
  const std::string worker = w.holder("v01");
  w.corrupt(worker, "t");
  w.stream_until_quarantine();
  w.route_all();
  const std::set<std::string> doubted = w.jobs_in_doubt();
  int wrong_results = 0;
  for (int i = 0; i < w.sent; ++i) {
    const std::string job = "job" + std::to_string(i);
    if (!w.is_wrong(job)) continue;
    ++wrong_results;
    EXPECT_TRUE(doubted.contains(job)) << job;
  }
  EXPECT_GT(wrong_results, 10);
  EXPECT_LT(doubted.size(), 35U) << "the jobs before its latest passed check are not in doubt";
  EXPECT_THAT(w.query("incidents").dump(), HasSubstr("Its results since 2023-11-14 22:14:0"));

  const std::string latest = "job" + std::to_string(w.sent - 1);
  w.stream(150);
  w.crash_hub();
  w.start_hub();
  w.stream(10);
  EXPECT_EQ(w.jobs_in_doubt(), doubted);
  w.request(protocol::Replay{9, JobId(latest), JobId("again")});
  w.settle();
  EXPECT_EQ(w.answers("again").at(0)["top"], w.expected_top("the image of " + latest));
}

}  // namespace
}  // namespace hyps::hub
