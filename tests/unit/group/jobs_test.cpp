// What a parent's task becomes in the own cluster.
#include "tests/unit/group/world.hpp"

namespace hyps::group::testing {
namespace {

using ::testing::IsEmpty;
using ::testing::SizeIs;

Blob output() {
  const float values[]{3, 4, 5};
  return Blob::copy_of(std::as_bytes(std::span(values)));
}

TEST(GroupJobs, ATaskIsAJobAndItsOutputsAreTheTasks) {
  World world;
  world.load_whole();
  world.compute(1);
  ASSERT_THAT(world.jobs, SizeIs(1));
  EXPECT_EQ(world.jobs[0].model, kModel);
  EXPECT_TRUE(world.jobs[0].input.text().starts_with("\x93NUMPY"));
  const JobId id = world.jobs[0].job;
  world.answer(id, "done");
  ASSERT_THAT(world.outputs, SizeIs(1));
  EXPECT_EQ(world.outputs[0].tensor, "y");
  world.step(OutputArrived{id, "y", output()});
  const auto computed = world.told_of<worker::Computed>();
  ASSERT_THAT(computed, SizeIs(1));
  EXPECT_EQ(computed[0].task, 1U);
  ASSERT_THAT(computed[0].outputs, SizeIs(1));
  EXPECT_EQ(computed[0].outputs[0].data, output());
  EXPECT_EQ(computed[0].outputs[0].ref.digest, digest_of(output().bytes()));
}

TEST(GroupJobs, TheSameTaskIsTheSameJobAlsoInAnotherLife) {
  World world;
  world.load_whole();
  world.compute(1);
  world.step(Left{});
  world.load_whole();
  world.compute(2);
  world.compute(3, "another");
  World later;
  later.load_whole();
  later.compute(1);
  ASSERT_THAT(world.jobs, SizeIs(3));
  EXPECT_EQ(world.jobs[1].job, world.jobs[0].job);
  EXPECT_EQ(later.jobs.at(0).job, world.jobs[0].job);
  EXPECT_NE(world.jobs[2].job, world.jobs[0].job);
}

TEST(GroupJobs, OneThatFailedIsAnotherJobTheNextTime) {
  World world;
  world.load_whole();
  world.compute(1);
  world.answer(world.jobs[0].job, "failed");
  const auto failed = world.told_of<worker::ComputeFailed>();
  ASSERT_THAT(failed, SizeIs(1));
  EXPECT_EQ(failed[0].code, protocol::FailureCode::task_failed) << "another worker may do better";
  world.compute(2);
  EXPECT_NE(world.jobs.at(1).job, world.jobs[0].job);
}

TEST(GroupJobs, AJobWaitsWhileItsRemovedModelIsRestored) {
  World world;
  world.load_whole();
  world.models.clear();
  world.compute(1);
  const json refusal{{"job", world.jobs[0].job.text},
                     {"state", "refused"},
                     {"error", "no model is called 'part-1'; deploy it first"},
                     {"error_code", "unknown_model"}};
  world.step(Answered{Blob::of(refusal.dump())});
  world.wait(100);
  EXPECT_TRUE(world.models.contains(kModel.text));
  world.wait(4000);
  world.refuse(world.questions.at(0).request, ErrorKind::not_found);
  EXPECT_EQ(world.jobs.at(1).job, world.jobs[0].job);
  EXPECT_THAT(world.told, IsEmpty());

  world.wait(300'000);
  world.step(Answered{Blob::of(refusal.dump())});
  EXPECT_THAT(world.told_of<worker::ComputeFailed>(), SizeIs(1));
}

TEST(GroupJobs, OutputsThatAreNotKeptAreComputedAgain) {
  World world;
  world.load_whole();
  world.compute(1);
  world.answer(world.jobs[0].job, "done");
  world.refuse(world.outputs.at(0).request, ErrorKind::not_found);
  ASSERT_THAT(world.jobs, SizeIs(2));
  EXPECT_NE(world.jobs[1].job, world.jobs[0].job);
  EXPECT_THAT(world.told, IsEmpty());
}

TEST(GroupJobs, WhatWasOnItsWayIsSentAgain) {
  World world;
  world.load_whole();
  world.compute(1);
  world.compute(2, "another");
  world.answer(world.jobs[1].job, "done");
  world.step(Connected{});
  ASSERT_THAT(world.jobs, SizeIs(3));
  EXPECT_EQ(world.jobs[2].job, world.jobs[0].job);
  EXPECT_THAT(world.outputs, SizeIs(2));
}

TEST(GroupJobs, OneWhosePartitionGoesIsGivenBack) {
  World world;
  world.load_whole();
  world.compute(1);
  world.step(worker::Unload{kSerial});
  EXPECT_THAT(world.told_of<worker::ComputeFailed>(), SizeIs(1));
  world.answer(world.jobs[0].job, "done");
  EXPECT_THAT(world.outputs, IsEmpty());
}

TEST(GroupJobs, AnAnswerThatWasLostIsAskedFor) {
  World world;
  world.load_whole();
  world.compute(1);
  world.wait(5000);
  ASSERT_THAT(world.questions, SizeIs(1));
  world.refuse(world.questions[0].request, ErrorKind::not_found);  // nor has it arrived
  EXPECT_THAT(world.jobs, SizeIs(2));
  world.wait(5000);
  const json done{{"job", world.jobs[0].job.text}, {"state", "done"}};
  world.step(Received{protocol::Reply{world.questions.at(1).request, done.dump()}});
  EXPECT_THAT(world.outputs, SizeIs(1));
}

}  // namespace
}  // namespace hyps::group::testing
