// Tasks that wait for a busy worker are computed by an idle one that has their partition, and a
// partition whose tasks wait gets more workers.
#include <gtest/gtest.h>

#include <algorithm>

#include "world.hpp"

namespace hyps::hub {
namespace {

Config without_stragglers() {
  Config config = counted_config();
  config.straggler_after_ms = 1'000'000;
  return config;
}

class Stealing : public testing::Test {
 protected:
  explicit Stealing(const Config& config = without_stragglers()) : w(config) {}
  void begin(int replicas) {
    partition::replicate(w.plan, {partition::Replication::Mode::standby, replicas, 1});
    for (const char* id : {"w1", "w2", "w3"}) {
      w.add_worker(id, true);
      w.workers.at(id).compute_us = 200'000;
    }
    w.deploy();
    w.infer("warm");
    w.settle();
    w.beat();
    w.run_dry();
  }
  const std::vector<protocol::Route>& routes(const std::string& partition) {
    return w.state().plans.begin()->second.routes.at(PartitionName(partition));
  }
  // Who has this partition of a job now; empty: nobody.
  [[nodiscard]] std::string holder(const std::string& job, std::size_t index) const {
    const auto* found = w.state().jobs.find(JobId(job));
    if (found == nullptr) return {};
    const auto& tasks = found->tasks();
    return tasks.size() <= index || tasks[index].attempts().empty()
               ? ""
               : tasks[index].attempts().front().worker.text;
  }
  // The job comes as far as its v01, whose worker keeps the result to itself.
  std::string stop_at_v01(const std::string& job) {
    w.infer(job);
    while (holder(job, kV01).empty() && w.deliver_next()) {
    }
    std::string worker = holder(job, kV01);
    w.workers.at(worker).mute = true;
    w.run_dry();
    return worker;
  }
  void pass(int ms) {
    for (int passed = 0; passed < ms; passed += 50) {
      w.run_dry();
      w.advance(50);
      if (passed % 1000 == 0) w.beat();
    }
    w.run_dry();
  }

  static constexpr std::size_t kV01 = 1;
  World w;
};

TEST_F(Stealing, WhereTilesHaveTheirWorkerInAdvanceOneJobRunsAtATime) {
  for (const std::size_t i : {2, 3}) {
    w.plan.partitions[i].kind = partition::Kind::tile;
    w.plan.partitions[i].worker = WorkerId("w1");
  }
  begin(1);
  for (const char* job : {"first", "second", "third"}) w.infer(job);
  const auto running = [](const auto& entry) {
    return entry.second.summary().state == JobState::running;
  };
  do {
    EXPECT_LE(
        std::count_if(w.state().jobs.active().begin(), w.state().jobs.active().end(), running), 1);
  } while (w.deliver_next());
  EXPECT_EQ(w.answers("third").size(), 1U);
}

TEST_F(Stealing, WhatTheFirstWorkerIsTooBusyForGoesToAnIdleOne) {
  begin(2);
  const std::string busy = stop_at_v01("first");
  EXPECT_EQ(busy, routes("v01").front().worker.text) << "the first one is asked first";
  w.infer("second");
  pass(1000);
  EXPECT_EQ(w.answers("second").size(), 1U);
  EXPECT_TRUE(w.answers("first").empty());
}

TEST_F(Stealing, WhatWaitsIsTakenByWhoeverIsIdleFirst) {
  begin(2);
  const std::string one = stop_at_v01("first");
  const std::string other = stop_at_v01("second");
  ASSERT_NE(one, other);
  w.infer("third");
  w.run_dry();
  ASSERT_EQ(holder("third", kV01), one) << "all are busy: it waits where it belongs";
  w.workers.at(other).mute = false;
  pass(4000);
  ASSERT_EQ(w.answers("third").size(), 1U);
  EXPECT_EQ(w.answers("third")[0]["top"], w.expected_top("image"));
  EXPECT_EQ(w.answers("third")[0]["recoveries"], 0) << "nobody has failed";
  bool is_told = false;
  for (const auto& event : w.events("third", "started")) {
    is_told = is_told || event.value("detail", "") == "taken from " + one + ", where it was queued";
  }
  EXPECT_TRUE(is_told);
  EXPECT_TRUE(w.answers("first").empty());
  w.workers.at(one).mute = false;
  w.settle(60'000);
  EXPECT_EQ(w.answers("first").size(), 1U);
  for (const auto& [id, worker] : w.state().workers) EXPECT_TRUE(worker.credits.empty()) << id.text;
}

TEST_F(Stealing, NothingIsTakenThatWouldBeDoneSoonerWhereItIs) {
  begin(2);
  const std::string one = stop_at_v01("first");
  const std::string other = stop_at_v01("second");
  w.infer("third");
  w.run_dry();
  w.workers.at(other).compute_us = 60'000'000;
  protocol::Pace slow{0.001, 1, "a", 1};
  protocol::Pace fast{10, 1, "b", 1};
  w.from_worker(other, slow);
  w.from_worker(one, fast);
  w.workers.at(other).mute = false;
  pass(4000);
  EXPECT_TRUE(w.answers("third").empty());
  EXPECT_EQ(holder("third", kV01), one);
}

TEST_F(Stealing, APlanThatIsBeingReplacedGainsNoWorkers) {
  begin(1);
  stop_at_v01("first");
  w.infer("second");
  const PartitionKey which{w.plan.id(), PartitionName("v01")};
  w.plan.objective = partition::Objective::throughput;
  w.from_manager(
      protocol::SetPlan{kNet, w.state().models.at(kNet).files, partition::to_json(w.plan), {}});
  protocol::SetRoutes next{w.plan.id(), {}, ""};
  for (const auto& part : w.plan.partitions) next.routes.push_back({part.name, WorkerId("w4"), 50});
  w.from_manager(next);
  pass(5000);
  EXPECT_EQ(w.state().crowds.at(which).wanted, 0);
  next.problem = "v01: no worker has enough memory";
  w.from_manager(next);
  pass(5000);
  EXPECT_EQ(w.state().crowds.at(which).wanted, 1) << "The next plan may never serve.";
}

TEST_F(Stealing, ACrowdedPartitionGetsOneMoreWorkerAtATime) {
  begin(1);
  const std::string busy = stop_at_v01("first");
  w.infer("second");
  w.run_dry();
  const PlanState& plan = w.state().plans.begin()->second;
  const std::pair which{plan.id, PartitionName("v01")};
  pass(1000);
  ASSERT_TRUE(w.state().crowds.contains(which));
  EXPECT_EQ(w.state().crowds.at(which).wanted, 0) << "it may pass";
  pass(3000);
  EXPECT_EQ(w.state().crowds.at(which).wanted, 1);
  pass(9000);
  EXPECT_EQ(w.state().crowds.at(which).wanted, 1) << "that one has not come yet";

  const auto* snapshot = std::get_if<protocol::Snapshot>(&w.to_manager.back());
  ASSERT_NE(snapshot, nullptr);
  EXPECT_EQ(std::count(snapshot->late.begin(), snapshot->late.end(),
                       protocol::LatePartition{which.first, which.second}),
            1);
  std::vector<protocol::Route> all;
  for (const auto& [partition, of] : plan.routes) all.insert(all.end(), of.begin(), of.end());
  const std::string helper = busy == "w1" ? "w2" : "w1";
  all.push_back({which.second, WorkerId(helper), 1000});
  w.from_manager(protocol::SetRoutes{plan.id, all, ""});
  pass(3000);
  EXPECT_NE(holder("second", kV01), busy);
  w.workers.at(busy).mute = false;
  w.settle(60'000);
  EXPECT_EQ(w.answers("second").size(), 1U);
  pass(601'000);
  EXPECT_TRUE(w.state().crowds.empty()) << "its further workers are not needed any more";
}

}  // namespace
}  // namespace hyps::hub
