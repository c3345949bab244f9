// Partitions whose inputs this worker makes itself, computed without waiting for their orders.
#include <gtest/gtest.h>

#include "world.hpp"

namespace hyps::worker::testing {
namespace {

using protocol::TaskDone;

class WorkerGoingOn : public ::testing::Test {
 protected:
  void SetUp() override { world.ready({assigned("v1"), assigned("v2"), assigned("v3")}); }
  // v2 takes what v1 makes.
  Compute begin(bool digests_only = false) {
    world.run("v1", {ref("a", "input")});
    world.receive(protocol::TaskAssignment{{{task_key("v2"), 1, {}, digests_only, {"y"}}}});
    const auto work = effects_of<Compute>(world.tensor("v1", "a", "input"));
    EXPECT_EQ(work.size(), 1U);
    return work.at(0);
  }
  World world;
};

TEST_F(WorkerGoingOn, AnAssignmentReturnsOnlyTheOutputsThatItDoesNotKeep) {
  world.receive(protocol::TaskAssignment{
      {{.task = task_key("v1"), .epoch = 1, .inputs = {ref("a", "input")}, .kept = {"y"}},
       {.task = task_key("v2"), .epoch = 1, .shared = {"y"}}}});
  const auto first = effects_of<Compute>(world.tensor("v1", "a", "input"));
  const auto next = effects_of<Compute>(world.computed(first.at(0)));
  EXPECT_EQ(next.at(0).items.at(0).inputs.at(0).data.text(), "result");
  const Effects effects =
      world.send(Computed{next[0].items[0].task, {{ref("z", "end"), blob("end")}}, 7});
  EXPECT_EQ(published<TaskDone>(effects).size(), 2U);
  const auto sent = effects_of<SendTensor>(effects);
  ASSERT_EQ(sent.size(), 1U);
  EXPECT_EQ(sent[0].tensor, "z");
}

TEST_F(WorkerGoingOn, AChainedStepReadsItsEnclosedInputAndOvertakesOtherJobs) {
  world.receive(protocol::TaskAssignment{
      {{.task = task_key("v1"), .epoch = 1, .inputs = {ref("a", "input")}, .is_stored = true},
       {.task = task_key("v2"),
        .epoch = 1,
        .shared = {"y", "p"},
        .enclosed = {{"p", blob("tiny")}}}}});
  const auto first = effects_of<Compute>(world.tensor("v1", "a", "input"));
  world.run("v1", {ref("a", "other")}, 1, "j2");
  world.tensor("v1", "a", "other", 1, "j2");
  const auto next = effects_of<Compute>(world.computed(first.at(0)));
  EXPECT_EQ(next.at(0).items.at(0).inputs.at(1).data.text(), "tiny");
  const Effects effects = world.computed(next[0], "end");
  EXPECT_EQ(published<TaskDone>(effects).at(1).made_of,
            protocol::digest_of_inputs({ref("y", "result"), ref("p", "tiny")}));
  EXPECT_TRUE(effects_of<SendTensor>(effects).at(0).is_stored);
}

TEST_F(WorkerGoingOn, SmallResultsLeaveTogether) {
  Effects effects = world.computed(begin());
  EXPECT_TRUE(published<TaskDone>(effects).empty());
  const auto next = effects_of<Compute>(effects);
  ASSERT_EQ(next.size(), 1U);
  EXPECT_EQ(next[0].items.at(0).inputs.at(0).data.text(), "result");
  effects = world.send(Computed{next[0].items.at(0).task, {{ref("z", "end"), blob("end")}}, 7});
  const auto done = published<TaskDone>(effects);
  ASSERT_EQ(done.size(), 2U);
  EXPECT_EQ(done[0].task, task_key("v1"));
  EXPECT_EQ(done[1].task, task_key("v2"));
  EXPECT_EQ(done[1].made_of, protocol::digest_of_inputs({ref("y", "result")}));
  EXPECT_EQ(effects_of<SendTensor>(effects).size(), 2U);
}

TEST_F(WorkerGoingOn, LargeResultsLeaveAtOnceAndTheNextOnesWhenTheyAreWanted) {
  Effects effects = world.computed(begin(true));
  EXPECT_EQ(published<TaskDone>(effects).size(), 1U);
  const auto next = effects_of<Compute>(effects);
  ASSERT_EQ(next.size(), 1U);
  EXPECT_TRUE(effects_of<SendTensor>(world.computed(next[0], "end")).empty());
  effects = world.run("v2", {ref("y", "result")});
  EXPECT_EQ(effects_of<SendTensor>(effects).size(), 1U);
  EXPECT_TRUE(effects_of<Compute>(effects).empty()) << "it is computed once";
}

// Another worker has computed v1 first, so the hub assigns v2 while it is still chained here.
TEST_F(WorkerGoingOn, AnAssignmentReplacesTheChainedStep) {
  const Compute first = begin(true);
  world.run("v2", {ref("y", "result")});
  world.tensor("v2", "y", "result");
  const auto next = effects_of<Compute>(world.computed(first));
  ASSERT_EQ(next.size(), 1U);
  EXPECT_EQ(effects_of<SendTensor>(world.computed(next[0], "end")).size(), 1U);
}

TEST_F(WorkerGoingOn, ResultsDoNotWaitForWhatTakesLong) {
  world.computed(begin());
  EXPECT_EQ(published<TaskDone>(world.pass(5000)).size(), 1U);
}

TEST_F(WorkerGoingOn, WhatItFailedToGoOnWithKeepsNothingBack) {
  const auto next = effects_of<Compute>(world.computed(begin()));
  ASSERT_EQ(next.size(), 1U);
  const Effects effects = world.send(
      ComputeFailed{next[0].items.at(0).task, protocol::FailureCode::task_failed, "no memory"});
  EXPECT_EQ(published<TaskDone>(effects).size(), 1U);
  EXPECT_EQ(published<protocol::TaskFailure>(effects).size(), 1U);
}

TEST_F(WorkerGoingOn, AnOrderOfWhichNothingIsHereIsForgotten) {
  const Compute first = begin();
  world.receive(protocol::Forget{task_key("v1")});
  world.pass(100);
  world.computed(first);
  const auto again = effects_of<Compute>(world.tensor("v1", "a", "input", 2));
  world.run("v1", {ref("a", "input")}, 2);
  EXPECT_TRUE(again.empty());
  EXPECT_TRUE(world.core.broken_invariant().empty());
}

}  // namespace
}  // namespace hyps::worker::testing
