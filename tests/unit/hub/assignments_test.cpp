// One assignment covers consecutive partitions, and says which of their outputs return.
#include <gmock/gmock.h>

#include "world.hpp"

namespace hyps::hub {
namespace {

using testing::ElementsAre;

class Assignments : public testing::Test {
 protected:
  static Config keeping_everything() {
    Config config = counted_config();
    config.share_inputs_above = 0;
    return config;
  }
  void add_worker(const std::string& id) {
    w.add_worker(id, true);
    w.run_dry();
    w.workers.at(id).do_everything();
    for (const Event& event : w.workers.at(id).hello()) w.step(event);
    w.run_dry();
  }
  void SetUp() override {
    add_worker("w1");
    w.deploy();
  }
  void send(const std::string& durability) {
    UserInput input{kNet, Blob::copy_of(std::string("image")), "job", {}, {}};
    input.durability = durability;
    w.step(input);
  }
  // Describes each assignment under way, as "ingest keeps x, v01".
  std::vector<std::string> assignments() const {
    std::vector<std::string> found;
    for (const World::Packet& packet : w.network) {
      const auto* assignment =
          packet.message ? std::get_if<protocol::TaskAssignment>(&*packet.message) : nullptr;
      if (assignment == nullptr) continue;
      std::string& text = found.emplace_back();
      for (const auto& step : assignment->steps) {
        text += (text.empty() ? "" : ", ") + step.task.partition.text;
        for (const std::string& output : step.kept) text += " keeps " + output;
      }
    }
    return found;
  }
  // The outputs that reach the hub until the network is idle.
  std::set<std::string> returned() {
    std::set<std::string> names;
    for (; !w.network.empty(); w.deliver_next()) {
      const auto* arrived = std::get_if<TensorArrived>(&w.network.front().event);
      if (arrived != nullptr) names.insert(arrived->arrival.tensor);
    }
    return names;
  }
  // w1 reports ingest and nothing more. Meanwhile, every partition is given to w2 as well.
  void stall_after_ingest() {
    send("none");
    while (w.computed("job", "ingest") == 0 && w.deliver_next()) {
    }
    std::erase_if(w.network, [](const World::Packet& packet) {
      if (const auto* arrived = std::get_if<TensorArrived>(&packet.event))
        return arrived->arrival.tensor != "x";
      const auto* from = std::get_if<FromPeer>(&packet.event);
      const auto* done =
          from == nullptr ? nullptr : std::get_if<protocol::TaskDone>(&from->message);
      return done == nullptr || done->task.partition.text != "ingest";
    });
    w.workers.at("w1").mute = true;
    const std::deque<World::Packet> report = std::exchange(w.network, {});
    add_worker("w2");
    protocol::SetRoutes routes{w.plan.id(), {}, ""};
    for (const auto& part : w.plan.partitions) {
      routes.routes.push_back({part.name, WorkerId("w2"), 100});
      routes.routes.push_back(w.state().plans.at(w.plan.id()).routes_of(part.name).front());
    }
    w.from_manager(routes);
    w.run_dry();
    w.network = report;
    w.run_dry();
  }
  void expect_right_result() {
    w.settle();
    ASSERT_EQ(w.answers("job").size(), 1U);
    EXPECT_EQ(w.answers("job")[0]["top"], w.expected_top("image"));
  }

  World w{keeping_everything()};
};

TEST_F(Assignments, OfADurableJobReturnEveryOutput) {
  send("full");
  EXPECT_THAT(assignments(), ElementsAre("ingest, v01, h02.0, h02.1, v03, report"));
  EXPECT_THAT(returned(), ElementsAre("@answer", "t", "u#0.2", "u#1.2", "x", "y"));
  expect_right_result();
}

TEST_F(Assignments, WithoutDurabilityKeepWhatTheNextStepsTakeImmediately) {
  send("none");
  EXPECT_THAT(assignments(), ElementsAre("ingest keeps x, v01 keeps t, h02.0, h02.1, v03, report"))
      << "v03 waits for two steps, so its inputs might not be kept long enough";
  EXPECT_THAT(returned(), ElementsAre("@answer", "u#0.2", "u#1.2", "y"));
  expect_right_result();
  EXPECT_EQ(w.events("job", "stored").size(), 6U);
  EXPECT_EQ(w.answers("job")[0]["recoveries"], 0);
  w.request(protocol::OutputGet{5, JobId("job"), "y"});
  EXPECT_EQ(nlohmann::json(digest_of(w.values.at(0).data.bytes()).hex()),
            w.answers("job")[0]["outputs"][0]["digest"]);
}

TEST_F(Assignments, EndAtAnotherWorkersPartitionAndReturnItsInput) {
  add_worker("w2");
  protocol::SetRoutes routes{w.plan.id(), {}, ""};
  for (const auto& part : w.plan.partitions) {
    const bool is_early = part.name.text == "ingest" || part.name.text == "v01";
    routes.routes.push_back({part.name, WorkerId(is_early ? "w1" : "w2"), 100});
  }
  w.from_manager(routes);
  w.run_dry();
  send("none");
  EXPECT_THAT(assignments(), ElementsAre("ingest keeps x, v01"));
  EXPECT_THAT(returned(),
              testing::AllOf(testing::Contains("t"), testing::Not(testing::Contains("x"))));
  expect_right_result();
}

TEST_F(Assignments, OfAnUncutNetworkAreOneStep) {
  w.plan = uncut_plan();
  w.request(protocol::Remove{3, kNet});
  w.deploy();
  send("full");
  EXPECT_THAT(assignments(), ElementsAre("ingest+v01+report"));
  EXPECT_THAT(returned(), ElementsAre("@answer"));
  expect_right_result();
}

TEST_F(Assignments, WhoseKeptOutputDiesWithItsWorkerRestartFromTheImage) {
  send("none");
  while (w.events("job", "stored").empty() && w.deliver_next()) {
  }
  EXPECT_EQ(w.state().tensors.find(JobId("job"), "x")->location, Tensor::Location::worker);
  w.kill_worker("w1");
  add_worker("w2");
  w.route_all();
  expect_right_result();
  EXPECT_EQ(w.computed("job", "ingest"), 2);
}

TEST_F(Assignments, TheReaderOfAKeptOutputGoesToItsHolderUntilThatStalls) {
  stall_after_ingest();
  EXPECT_EQ(w.events("job", "started").back()["partition"], "v01");
  EXPECT_EQ(w.events("job", "started").back()["worker"], "w1") << "although w2 is preferred";
  expect_right_result();
  EXPECT_EQ(w.answers("job")[0]["recoveries"], 1);
}

}  // namespace
}  // namespace hyps::hub
