// What a worker made, and takes when the next partition of the job is given to it too.
#include <gtest/gtest.h>

#include "world.hpp"

namespace hyps::worker::testing {
namespace {

using protocol::Forget;
using protocol::Lacking;

const std::string kResult(20'000, 'r');

CoreConfig roomy() {
  CoreConfig configuration = config();
  configuration.limits = {8, 100'000};
  return configuration;
}

class WorkerKeeping : public ::testing::Test {
 protected:
  void SetUp() override { world.ready({assigned("v1"), assigned("v2")}); }
  // v1 has made y, and the hub has it.
  void make(const std::string& result = kResult) {
    world.run("v1", {ref("a", "input")});
    const auto work = effects_of<Compute>(world.tensor("v1", "a", "input"));
    ASSERT_EQ(work.size(), 1U);
    world.computed(work[0], result);
    world.receive(Forget{task_key("v1")});
  }
  Effects go_on(const std::string& content = kResult, const std::string& job = "j1") {
    return world.receive(
        protocol::TaskAssignment{{{task_key("v2", job), 1, {ref("y", content)}, false, {"y"}}}});
  }

  World world{roomy()};
};

TEST_F(WorkerKeeping, WhatItMadeIsTheNextTasksInput) {
  make();
  EXPECT_EQ(world.core.held_bytes(), 0U);
  const Effects effects = go_on();
  const auto work = effects_of<Compute>(effects);
  ASSERT_EQ(work.size(), 1U);
  EXPECT_EQ(work[0].items.at(0).inputs.at(0).data.text(), kResult);
  EXPECT_TRUE(published<Lacking>(effects).empty());
}

TEST_F(WorkerKeeping, AnotherResultOrJobIsNotTaken) {
  make();
  EXPECT_EQ(published<Lacking>(go_on("voted")).size(), 1U);
  EXPECT_EQ(published<Lacking>(go_on(kResult, "j2")).size(), 1U);
}

TEST_F(WorkerKeeping, WhatTravelsWithItsOrderIsNot) {
  make("small");
  EXPECT_EQ(published<Lacking>(go_on("small")).size(), 1U);
}

TEST_F(WorkerKeeping, ItIsGoneAfterAWhile) {
  make();
  world.pass(6000);
  EXPECT_EQ(published<Lacking>(go_on()).size(), 1U);
}

TEST_F(WorkerKeeping, ForgottenOnceMoreItIsGoneAtOnce) {
  make();
  world.receive(Forget{task_key("v1")});
  EXPECT_EQ(published<Lacking>(go_on()).size(), 1U);
}

TEST_F(WorkerKeeping, WhoeverNeedsTheRoomGetsIt) {
  make(std::string(40'000, 'r'));
  world.run("v1", {ref("a", std::string(70'000, 'i'))}, 1, "j2");
  world.tensor("v1", "a", std::string(70'000, 'i'), 1, "j2");
  EXPECT_EQ(world.core.counters().refused, 0U);
  EXPECT_EQ(world.core.broken_invariant(), "");
  EXPECT_EQ(published<Lacking>(go_on(std::string(40'000, 'r'))).size(), 1U);
}

}  // namespace
}  // namespace hyps::worker::testing
