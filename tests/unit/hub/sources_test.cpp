// Pictures of a source that belongs to a worker are computed there first.
#include <gtest/gtest.h>

#include "services/hub/models/snapshots.hpp"
#include "world.hpp"

namespace hyps::hub {
namespace {

Config patient_config() {
  Config config = counted_config();
  config.straggler_after_ms = 1'000'000;
  return config;
}

class Sources : public testing::Test {
 protected:
  Sources() {
    for (const char* id : {"w1", "w2", "w3"}) {
      w.add_worker(id, true);
      w.workers.at(id).compute_us = 200'000;
    }
    w.deploy();
    w.add_worker("w4", true);  // which has no slices
    w.workers.at("w4").compute_us = 200'000;
    w.infer("warm");
    w.settle();
    w.beat();
    w.run_dry();
  }
  const PlanState& plan() { return w.state().plans.begin()->second; }
  std::string first_of(const std::string& partition) {
    return plan().routes.at(PartitionName(partition)).front().worker.text;
  }
  void photo(const std::string& job, const std::string& source) {
    w.step(UserInput{ModelName("net"), Blob::copy_of("picture " + job), job, {}, "", source});
  }
  // What the hub has asked managers for last.
  std::vector<protocol::SourceWorker> wanted() {
    std::vector<protocol::SourceWorker> last;
    for (const auto& message : w.to_manager) {
      if (const auto* told = std::get_if<protocol::Snapshot>(&message)) last = told->source_workers;
    }
    return last;
  }
  void give_sources(const std::string& worker, std::vector<std::string> sources) {
    w.workers.at(worker).sources = std::move(sources);
    for (const Event& event : w.workers.at(worker).hello()) w.step(event);
    w.run_dry();
  }
  // As the manager does.
  void give_whole_layers(const std::string& worker) {
    std::vector<protocol::Route> all;
    Epoch epoch = 1000;
    for (const auto& [name, routes] : plan().routes) {
      all.insert(all.end(), routes.begin(), routes.end());
      const bool is_there = std::any_of(routes.begin(), routes.end(), [&](const auto& route) {
        return route.worker.text == worker;
      });
      const bool is_slice = partition::is_sibling(plan().plan.find(name)->kind);
      if (!is_there && !is_slice) all.push_back({name, WorkerId(worker), epoch++});
    }
    w.from_manager(protocol::SetRoutes{plan().id, all, ""});
    w.run_dry();
    w.beat();
    w.run_dry();
  }
  std::string computed_v01(const std::string& job) {
    for (const auto& event : w.events(job, "stored")) {
      if (event.value("partition", "") == "v01") return event.value("worker", "");
    }
    return "";
  }

  const std::string own = "w4";
  World w{patient_config()};
};

TEST_F(Sources, TheirWorkerGetsTheModelAndComputesTheirPictures) {
  give_sources(own, {"door", "no source"});
  EXPECT_EQ(w.state().workers.at(WorkerId(own)).sources, std::set<std::string>{"door"});
  photo("other", "garden");
  w.settle();
  EXPECT_TRUE(wanted().empty());
  photo("first", "door");
  w.settle();
  w.advance(1000);
  w.run_dry();
  EXPECT_EQ(wanted(), (std::vector<protocol::SourceWorker>{{plan().id, WorkerId(own)}}));
  give_whole_layers(own);
  photo("second", "door");
  w.settle();
  photo("third", "garden");
  w.settle();
  EXPECT_EQ(computed_v01("second"), own);
  EXPECT_EQ(computed_v01("third"), first_of("v01"));
  w.advance(601'000);
  w.from_manager(protocol::ServiceHello{"m1"});
  EXPECT_TRUE(wanted().empty()) << "no picture has come for long";
}

TEST_F(Sources, OthersHelpWhereTheirWorkerIsBusy) {
  give_sources(own, {"door"});
  give_whole_layers(own);
  w.workers.at(own).mute = true;
  photo("first", "door");
  w.run_dry();
  photo("second", "door");
  w.settle();
  EXPECT_EQ(w.answers("second").size(), 1U);
  EXPECT_NE(computed_v01("second"), own);
  EXPECT_TRUE(w.answers("first").empty());
}

}  // namespace
}  // namespace hyps::hub
