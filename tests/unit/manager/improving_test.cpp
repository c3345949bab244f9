// Plans follow the devices: when a running model is looked at again, and what comes of it.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tests/unit/manager/world.hpp"

namespace hyps::manager::testing {
namespace {

using ::testing::IsEmpty;
using ::testing::SizeIs;
using Cause = PrepareFailed::Cause;

constexpr int kCalm = 30'000;

class ManagerImproving : public ::testing::Test {
 protected:
  void SetUp() override {
    world_.truth.workers = {worker("w1", 100)};
    world_.deploy("m");
    world_.send(Connected{});
    tell_paces({"w1"});
    world_.pass(3000);
    world_.show();
    world_.settle(world_.send(Prepared{work(), partition::to_json(first_), {}}));
    ASSERT_EQ(world_.model_named("m").state, protocol::ModelState::ready);
  }
  void tell_paces(const std::vector<std::string>& workers, double gflops = 10) {
    for (protocol::WorkerState& one : world_.truth.workers) {
      const bool has_told = std::ranges::count(workers, one.info.id.text) > 0;
      one.pace = has_told ? protocol::Pace{gflops, 1, one.info.id.text, 1} : protocol::Pace();
    }
  }
  void join(const std::string& id) {
    world_.truth.workers.push_back(worker(id, 100));
    tell_paces({"w1", id});
    world_.settle(world_.show());
  }
  WorkNumber work() { return effects_of<PrepareModel>(world_.all).back().work; }
  // What is looked at in that time.
  std::vector<PrepareModel> looks(int ms) { return effects_of<PrepareModel>(world_.pass(ms)); }

  World world_;
  const partition::Plan first_ = chain("m", 1, 40);
  const partition::Plan better_ = chain("m", 2, 20);
};

TEST_F(ManagerImproving, APlanIsLookedAtAgainWhenDevicesHaveChangedAndStaySo) {
  EXPECT_THAT(looks(10 * kCalm), IsEmpty()) << "nothing has changed";
  join("w2");
  EXPECT_THAT(looks(kCalm - 1), IsEmpty());
  const auto orders = looks(1);
  ASSERT_THAT(orders, SizeIs(1));
  EXPECT_EQ(orders[0].running.plan_json, partition::to_json(first_));
  EXPECT_EQ(orders[0].running.routes, world_.model_named("m").routes);
  EXPECT_THAT(orders[0].devices, SizeIs(2));

  world_.send(PrepareFailed{work(), Cause::running, "it is as good"});
  EXPECT_EQ(world_.model_named("m").state, protocol::ModelState::ready);
  EXPECT_THAT(looks(10 * kCalm), IsEmpty()) << "it has been looked at for these";
  tell_paces({"w1", "w2"}, 5);
  world_.show();
  EXPECT_THAT(looks(2 * kCalm), SizeIs(1)) << "they are half as fast now";
}

TEST_F(ManagerImproving, ABetterPlanIsToldUntilTheHubHasIt) {
  join("w2");
  ASSERT_THAT(looks(kCalm), SizeIs(1));
  const Effects told = world_.send(Prepared{work(), partition::to_json(better_), {}});
  ASSERT_THAT(effects_of<Publish>(told), SizeIs(1));
  const auto again = effects_of<Publish>(world_.pass(3000));
  ASSERT_FALSE(again.empty());
  const auto& set = std::get<SetPlan>(again[0].message);
  EXPECT_EQ(set.plan_json, partition::to_json(better_));

  // The hub shows it beside the model, until its workers have loaded it.
  ModelRecord successor = world_.model_named("m");
  successor.plan = better_.id();
  successor.plan_json = partition::to_json(better_);
  successor.routes.clear();
  successor.state = protocol::ModelState::waiting;
  world_.truth.models.push_back(successor);
  const Effects placed = world_.show();
  const auto routes = effects_of<Publish>(placed);
  ASSERT_THAT(routes, SizeIs(1));
  EXPECT_EQ(std::get<SetRoutes>(routes[0].message).plan, better_.id());
}

TEST_F(ManagerImproving, ADeviceThatComesAndGoesIsLookedAtLessAndLess) {
  join("w2");
  ASSERT_THAT(looks(kCalm), SizeIs(1));
  for (int wait = 2 * kCalm; wait <= 16 * kCalm; wait *= 2) {
    world_.send(PrepareFailed{work(), Cause::running, "it is as good"});
    world_.worker_named("w2").online = !world_.worker_named("w2").online;
    world_.settle(world_.show());
    EXPECT_THAT(looks(wait - 1), IsEmpty()) << wait;
    EXPECT_THAT(looks(1), SizeIs(1)) << wait;
  }
  world_.send(PrepareFailed{work(), Cause::running, "it is as good"});
  EXPECT_THAT(looks(1000 * kCalm), IsEmpty());
  join("w3");
  EXPECT_THAT(looks(32 * kCalm), SizeIs(1));
  world_.settle(world_.send(Prepared{work(), partition::to_json(better_), {}}));
  join("w4");
  EXPECT_THAT(looks(2 * kCalm), SizeIs(1)) << "it had been quiet for long";
}

TEST_F(ManagerImproving, ALoadOrALinkThatLastsIsAReasonToLook) {
  const auto tell = [&](const protocol::Condition& condition) {
    world_.worker_named("w1").condition = condition;
    world_.settle(world_.show());
  };
  tell({.sending_rate = 11'000'000, .arriving_rate = 12'000'000, .slowdown = 1.2});
  EXPECT_THAT(looks(10 * kCalm), IsEmpty()) << "as was taken for granted";
  tell({.slowdown = 2});
  EXPECT_THAT(looks(kCalm / 2), IsEmpty());
  tell({.slowdown = 1});
  EXPECT_THAT(looks(10 * kCalm), IsEmpty()) << "it has not lasted";
  tell({.slowdown = 2});
  EXPECT_THAT(looks(kCalm / 2), IsEmpty());
  tell({.slowdown = 4});  // it grows; that is no other load
  const auto orders = looks(kCalm / 2);
  ASSERT_THAT(orders, SizeIs(1));
  EXPECT_EQ(orders[0].devices[0].slowdown, 4);
  world_.send(PrepareFailed{work(), Cause::running, "it is as good"});
  tell({.sending_rate = 140'000, .slowdown = 4});
  EXPECT_THAT(looks(2 * kCalm), SizeIs(1));
}

TEST_F(ManagerImproving, APlanIsLookedAtAgainWherePicturesAreNotAsLargeAsWasThought) {
  const auto tell = [&](std::uint64_t bytes) {
    world_.report_of("m").picture_bytes = bytes;
    return effects_of<PrepareModel>(world_.show());
  };
  EXPECT_THAT(tell(300'000), IsEmpty());
  EXPECT_THAT(looks(10 * kCalm), IsEmpty()) << "as was taken for granted";
  EXPECT_THAT(tell(5'000'000), IsEmpty()) << "it may be a moment";
  const auto orders = looks(kCalm);
  ASSERT_THAT(orders, SizeIs(1));
  EXPECT_EQ(orders[0].devices[0].picture_bytes, 5e6);
  world_.send(PrepareFailed{work(), Cause::running, "it is as good"});

  EXPECT_THAT(tell(20'000), IsEmpty()) << "not after each picture";
  EXPECT_THAT(looks(2 * kCalm - 1), IsEmpty());
  EXPECT_THAT(looks(1), SizeIs(1));
  world_.send(PrepareFailed{work(), Cause::running, "it is as good"});
  world_.truth.reports.clear();
  world_.settle(world_.show());
  EXPECT_THAT(looks(10 * kCalm), IsEmpty()) << "a hub that has just come up knows none";
}

TEST_F(ManagerImproving, APlanIsLookedAtAgainWhereTheModelIsSlowerThanWasThought) {
  const auto tell = [&](double gflops) {
    world_.report_of("m").paces = {{WorkerId("w1"), gflops}};
    world_.settle(world_.show());
  };
  tell(9);
  EXPECT_THAT(looks(10 * kCalm), IsEmpty()) << "as its pace says";
  tell(5);
  const auto orders = looks(kCalm);
  ASSERT_THAT(orders, SizeIs(1));
  EXPECT_EQ(orders[0].devices[0].model_speed, 0.5);
  world_.send(PrepareFailed{work(), Cause::running, "it is as good"});
  join("w2");
  EXPECT_THAT(looks(10 * kCalm), SizeIs(1)) << "for the new one";
  world_.send(PrepareFailed{work(), Cause::running, "it is as good"});
  world_.report_of("m").paces = {{WorkerId("w2"), 5}};
  world_.settle(world_.show());
  EXPECT_THAT(looks(10 * kCalm), IsEmpty()) << "as was expected of it";
}

TEST_F(ManagerImproving, APlanIsReconsideredOnceForEachNewlyTimedStep) {
  const auto tell = [&](std::uint32_t end_node, double seconds) {
    const protocol::StepTime step{WorkerId("w1"), false, 0, end_node, seconds};
    world_.report_of("m").costs = {1, {step}, {}};
    world_.settle(world_.show());
  };
  tell(4, 0.1);
  EXPECT_THAT(looks(10 * kCalm), IsEmpty()) << "one device leaves no choice";
  join("w2");
  ASSERT_THAT(looks(10 * kCalm), SizeIs(1));
  world_.send(PrepareFailed{work(), Cause::running, "it is as good"});
  tell(4, 0.11);
  EXPECT_THAT(looks(10 * kCalm), IsEmpty());
  tell(2, 0.05);
  const auto orders = looks(10 * kCalm);
  ASSERT_THAT(orders, SizeIs(1));
  EXPECT_THAT(orders[0].devices[0].observed->steps, SizeIs(2));
}

TEST_F(ManagerImproving, APlanMadeByHandStays) {
  world_.model_named("m").spec.plan_json = partition::to_json(first_);
  join("w2");
  EXPECT_THAT(looks(10 * kCalm), IsEmpty());
}

TEST_F(ManagerImproving, APlanStaysWhileAWorkerAwaitsItsUpgrade) {
  protocol::WorkerState& outdated = world_.truth.workers.emplace_back(worker("w3", 100));
  outdated.online = false;
  outdated.refused = true;
  join("w2");
  EXPECT_THAT(looks(10 * kCalm), IsEmpty());
  world_.worker_named("w3").refused = false;
  world_.all.clear();
  world_.show();
  world_.pass(kCalm);
  EXPECT_THAT(effects_of<PrepareModel>(world_.all), SizeIs(1));
}

}  // namespace
}  // namespace hyps::manager::testing
