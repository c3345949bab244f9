// Inputs that several tasks of a job take on one worker.
#include <gtest/gtest.h>

#include <algorithm>

#include "world.hpp"

namespace hyps::hub {
namespace {

class HubSharing : public testing::Test {
 protected:
  // w1 has the first slice, `second` has the other, and `maker` has all other partitions.
  void begin(Config config = counted_config(), bool relays = false, const char* second = "w1",
             const char* maker = "maker") {
    config.share_inputs_above = 0;
    if (!relays) config.max_relay_bytes = 0;
    w = std::make_unique<World>(config);
    for (const char* id : {"w1", "w2", "maker"}) w->add_worker(id, true);
    w->deploy();
    protocol::SetRoutes set{w->plan.id(), {}, ""};
    for (const partition::Partition& part : w->plan.partitions) {
      const char* worker = part.name.text == "h02.0" ? "w1" : maker;
      set.routes.push_back({part.name, WorkerId(part.name.text == "h02.1" ? second : worker), 100});
    }
    w->from_manager(set);
    w->run_dry();
  }
  // Delivers until the worker has been given both slices.
  Step run_until_shared() {
    for (int i = 0; i < 10'000 && w->deliver_next(); ++i) {
      for (const auto& packet : w->network) {
        const auto* run = step_in(packet.message);
        if (run != nullptr && run->task.partition.text == "h02.1") return *run;
      }
    }
    ADD_FAILURE() << "nothing is shared";
    return {};
  }
  void finish() {
    w->settle();
    const auto answers = w->answers("job1");
    ASSERT_EQ(answers.size(), 1U);
    EXPECT_EQ(answers[0]["state"], "done") << answers[0].dump();
    EXPECT_EQ(answers[0]["top"], w->expected_top("image"));
    EXPECT_TRUE(w->violations.empty());
  }

  std::unique_ptr<World> w;
};

TEST_F(HubSharing, WhatAWorkerMadeItselfIsNotSentToIt) {
  begin(counted_config(), false, "w1", "w1");
  w->infer("job1");
  finish();
  for (const char* tensor : {"x", "t", "u#0.2", "u#1.2", "y"}) {
    EXPECT_EQ(w->times_sent(tensor), 0U) << tensor;
  }
}

TEST_F(HubSharing, WhenTheJobHasEndedNobodyKeepsItsResults) {
  begin(counted_config(), false, "w1", "w1");
  w->infer("job1");
  finish();
  EXPECT_EQ(w->workers.at("w1").kept(), 0U);
}

TEST_F(HubSharing, NorIsItRelayed) {
  begin(counted_config(), true, "w1", "w1");
  w->infer("job1");
  finish();
  for (const char* tensor : {"x", "t", "u#0.2", "u#1.2", "y"}) {
    EXPECT_EQ(w->times_relayed(tensor) + w->times_sent(tensor), 0U) << tensor;
  }
  EXPECT_TRUE(w->state().tensors.relays().empty());
}

TEST_F(HubSharing, WhoBeganAnewHasNothingOfItsFormerLife) {
  begin(counted_config(), false, "w1", "w1");
  w->infer("job1");
  for (int i = 0; i < 10'000 && w->computed("job1", "v01") == 0; ++i) w->deliver_next();
  w->kill_worker("w1");
  w->start_worker("w1");
  w->route_all();
  finish();
  EXPECT_GE(w->times_sent("x") + w->times_sent("t"), 1U);
}

TEST_F(HubSharing, WhatTwoSlicesTakeIsSentToTheirWorkerOnce) {
  begin();
  w->infer("job1");
  const Step run = run_until_shared();
  EXPECT_EQ(run.task.partition.text, "h02.1");
  EXPECT_EQ(run.shared, std::vector<std::string>{"t"});
  finish();
  EXPECT_EQ(w->times_sent("t"), 1U);
}

TEST_F(HubSharing, WhatIsSmallTravelsWithEachOrder) {
  Config config = counted_config();
  begin(config);
  w->config.share_inputs_above = 1000;
  w->crash_hub();
  w->start_hub();
  w->infer("job1");
  finish();
  EXPECT_EQ(w->times_sent("t"), 2U);
}

TEST_F(HubSharing, WorkersDoNotShareWithEachOther) {
  begin(counted_config(), false, "w2");
  w->infer("job1");
  finish();
  EXPECT_EQ(w->times_sent("t"), 2U);
}

TEST_F(HubSharing, WhoLacksItIsSentItOnce) {
  begin();
  w->infer("job1");
  const Step run = run_until_shared();
  const protocol::Lacking lacking{run.task, run.epoch};
  w->from_worker("w1", protocol::Lacking{lacking.task, lacking.epoch + 1});
  EXPECT_EQ(w->times_sent("t"), 1U) << "of another epoch";
  w->from_worker("w1", lacking);
  EXPECT_EQ(w->times_sent("t"), 2U);
  w->from_worker("w1", lacking);
  EXPECT_EQ(w->times_sent("t"), 2U) << "it has been sent";
  finish();
}

TEST_F(HubSharing, AWorkerThatBeginsAnewIsSentAll) {
  begin();
  w->infer("job1");
  (void)run_until_shared();
  w->kill_worker("w1");
  w->start_worker("w1");
  w->route_all();
  finish();
}

TEST_F(HubSharing, ALargeResultIsRelayedOnceToAWorker) {
  begin(counted_config(), true);
  w->infer("job1");
  finish();
  EXPECT_EQ(w->times_relayed("t"), 1U);
  EXPECT_EQ(w->times_sent("t"), 0U);
}

}  // namespace
}  // namespace hyps::hub
