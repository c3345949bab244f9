// Which models are prepared, when, and what is told of those that cannot be.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tests/unit/manager/world.hpp"

namespace hyps::manager::testing {
namespace {

using protocol::ModelFailed;
using ::testing::IsEmpty;
using Cause = PrepareFailed::Cause;

World with_model() {
  World world;
  world.truth.workers = {worker("w1", 100)};
  world.deploy("m");
  world.start();
  return world;
}

WorkNumber work_of(const World& world) { return effects_of<PrepareModel>(world.all).back().work; }

Effects prepared(World& world) {
  return world.send(Prepared{work_of(world), partition::to_json(chain("m", 2, 40)), {}});
}

TEST(ManagerPreparing, AModelWithoutPlanIsPreparedForTheWorkersThatAreThere) {
  World world = with_model();
  const auto orders = effects_of<PrepareModel>(world.all);
  ASSERT_EQ(orders.size(), 1U);
  EXPECT_EQ(orders[0].model.text, "m");
  EXPECT_EQ(orders[0].files, world.model_named("m").files);
  ASSERT_EQ(orders[0].devices.size(), 1U);
  EXPECT_EQ(orders[0].devices[0].memory_bytes, 100);
  EXPECT_THAT(effects_of<PrepareModel>(world.show()), IsEmpty()) << "once is enough";
}

TEST(ManagerPreparing, DevicesAreAsFastAsTheyTold) {
  World world = with_model();
  prepared(world);
  world.worker_named("w1").pace = {10, 0.5, "laptop", 4};
  world.model_named("m").spec.objective = "throughput";
  world.model_named("m").files.push_back({protocol::kSpecFile, 1, digest_of("throughput")});
  const auto orders = effects_of<PrepareModel>(world.show());
  ASSERT_EQ(orders.size(), 1U);
  ASSERT_EQ(orders[0].devices.size(), 1U);
  const planning::Device& device = orders[0].devices[0];
  EXPECT_DOUBLE_EQ(device.gflops, 5) << "half a core";
  EXPECT_EQ(device.machine, "laptop");
  EXPECT_DOUBLE_EQ(device.part_of_machine, 0.125);
}

TEST(ManagerPreparing, TheObjectiveWantedIsPlannedForAndAnotherOneIsAnotherPlan) {
  World world = with_model();
  EXPECT_EQ(effects_of<PrepareModel>(world.all).at(0).wanted_objective, "latency");
  prepared(world);
  world.model_named("m").spec.objective = "throughput";
  world.model_named("m").files.push_back({protocol::kSpecFile, 1, digest_of("throughput")});
  const auto orders = effects_of<PrepareModel>(world.show());
  ASSERT_EQ(orders.size(), 1U);
  EXPECT_EQ(orders[0].wanted_objective, "throughput");
}

TEST(ManagerPreparing, ThePlanIsSetAndPlaced) {
  World world = with_model();
  const Effects effects = prepared(world);
  ASSERT_EQ(published<SetPlan>(effects).size(), 1U);
  EXPECT_EQ(published<SetPlan>(effects)[0].model_files, world.model_named("m").files);
  world.settle(effects);
  EXPECT_EQ(world.placement("m").size(), 4U);
}

TEST(ManagerPreparing, ALostSetPlanIsSentAgainWithoutPlanningAgain) {
  World world = with_model();
  prepared(world);
  const Effects later = world.pass(3000);
  EXPECT_EQ(published<SetPlan>(later).size(), 1U);
  EXPECT_THAT(effects_of<PrepareModel>(later), IsEmpty());
}

TEST(ManagerPreparing, APlanTheHubTakesNeverIsMadeAgain) {
  World world = with_model();
  prepared(world);
  for (int i = 0; i < 10; ++i) {
    world.pass(3000);
    world.show();
  }
  EXPECT_EQ(effects_of<PrepareModel>(world.all).size(), 2U);
}

TEST(ManagerPreparing, OneModelAfterTheOther) {
  World world;
  world.truth.workers = {worker("w1", 100)};
  world.deploy("m");
  world.deploy("n");
  world.start();
  EXPECT_EQ(effects_of<PrepareModel>(world.all).size(), 1U);
  const auto orders = effects_of<PrepareModel>(prepared(world));
  ASSERT_EQ(orders.size(), 1U);
  EXPECT_EQ(orders[0].model.text, "n");
}

TEST(ManagerPreparing, ABadModelFailsForGood) {
  World world = with_model();
  const auto told =
      published<ModelFailed>(world.send(PrepareFailed{work_of(world), Cause::model, "no ONNX"}));
  ASSERT_EQ(told.size(), 1U);
  EXPECT_EQ(told[0].waits_for, protocol::ModelWait::nothing);
  EXPECT_EQ(told[0].problem, "no ONNX");
  world.model_named("m").state = protocol::ModelState::failed;
  world.show();
  world.truth.workers.push_back(worker("w2", 100));
  world.show();
  world.pass(60'000);
  EXPECT_EQ(effects_of<PrepareModel>(world.all).size(), 1U);
}

TEST(ManagerPreparing, DeployedAgainItIsPreparedAgain) {
  World world = with_model();
  world.send(PrepareFailed{work_of(world), Cause::model, "no ONNX"});
  world.model_named("m").state = protocol::ModelState::failed;
  world.show();
  world.model_named("m").state = protocol::ModelState::waiting;
  world.model_named("m").files[0].digest = digest_of("better");
  EXPECT_EQ(effects_of<PrepareModel>(world.show()).size(), 1U);
}

TEST(ManagerPreparing, TooSmallWorkersAreToldOnceAndANewOneIsTried) {
  World world = with_model();
  const auto told = published<ModelFailed>(
      world.send(PrepareFailed{work_of(world), Cause::workers, "needs 1 GB"}));
  ASSERT_EQ(told.size(), 1U);
  EXPECT_EQ(told[0].waits_for, protocol::ModelWait::larger_workers);
  EXPECT_EQ(told[0].problem, "it fits nowhere: needs 1 GB");
  world.model_named("m").problem = told[0].problem;
  world.show();
  const Effects later = world.pass(60'000);
  EXPECT_THAT(published<ModelFailed>(later), IsEmpty());
  EXPECT_THAT(effects_of<PrepareModel>(later), IsEmpty());
  world.truth.workers.push_back(worker("w2", 2'000'000'000));
  const auto orders = effects_of<PrepareModel>(world.show());
  ASSERT_EQ(orders.size(), 1U);
  EXPECT_EQ(orders[0].devices.size(), 2U);
}

TEST(ManagerPreparing, WhatMayPassIsTriedAgain) {
  World world = with_model();
  world.send(PrepareFailed{work_of(world), Cause::passing, "disk full"});
  EXPECT_THAT(effects_of<PrepareModel>(world.pass(9000)), IsEmpty());
  EXPECT_EQ(effects_of<PrepareModel>(world.pass(1000)).size(), 1U);
}

TEST(ManagerPreparing, WithoutWorkersTheModelWaitsAndSaysSo) {
  World world;
  world.deploy("m");
  world.start();
  const auto told = published<ModelFailed>(world.all);
  ASSERT_FALSE(told.empty());
  EXPECT_NE(told[0].waits_for, protocol::ModelWait::nothing);
  EXPECT_EQ(told[0].problem, "no worker is online");
  world.truth.workers.push_back(worker("w1", 100));
  EXPECT_EQ(effects_of<PrepareModel>(world.show()).size(), 1U);
}

TEST(ManagerPreparing, AModelReplacedMeanwhileIsPreparedAnew) {
  World world = with_model();
  world.model_named("m").files[0].digest = digest_of("newer");
  world.show();
  const Effects effects = prepared(world);
  EXPECT_THAT(published<SetPlan>(effects), IsEmpty());
  EXPECT_EQ(effects_of<PrepareModel>(effects).size(), 1U);
}

TEST(ManagerPreparing, AModelRemovedMeanwhileIsForgotten) {
  World world = with_model();
  world.truth.models.clear();
  world.show();
  prepared(world);
  EXPECT_THAT(published<SetPlan>(world.all), IsEmpty());
}

TEST(ManagerPreparing, AHubThatComesUpIsAskedAndToldAgain) {
  World world = with_model();
  prepared(world);
  const Effects hello = world.send(HubOnline{});
  EXPECT_EQ(published<protocol::ServiceHello>(hello).size(), 1U);
  world.truth.version = 0;  // it may count anew
  EXPECT_EQ(published<SetPlan>(world.show()).size(), 1U);
}

TEST(ManagerPreparing, ALostSnapshotIsAskedForAgain) {
  World world;
  world.send(Connected{});
  EXPECT_EQ(published<protocol::ServiceHello>(world.pass(10'000)).size(), 1U);
}

using Phase = Progress::Phase;
using ::testing::HasSubstr;

std::string last_problem(const World& world) {
  const auto reports = published<ModelFailed>(world.all);
  return reports.empty() ? "" : reports.back().problem;
}

// The preparation stays at `progress`. A hub that answers sends a snapshot every 10 s.
void stay(World& world, const Progress& progress, int seconds, bool hub_answers = true) {
  for (int i = 0; i < seconds; i += 10) {
    world.send(progress);
    world.pass(10'000);
    if (hub_answers) world.show();
    world.send(progress);
  }
}

bool is_cancelled(const World& world) { return !effects_of<CancelPreparation>(world.all).empty(); }

struct Deadline {
  Phase phase;
  int seconds;
  const char* activity;
};

class ManagerDeadline : public ::testing::TestWithParam<Deadline> {
 protected:
  World world_ = with_model();
  Progress progress_{work_of(world_), GetParam().phase, 1};
  const int limit_ = GetParam().seconds;
};

INSTANTIATE_TEST_SUITE_P(
    Phases, ManagerDeadline,
    ::testing::Values(Deadline{Phase::queued, 300, "waiting for an earlier build to end"},
                      Deadline{Phase::fetching, 90, "fetching the model's files"},
                      Deadline{Phase::building, 300, "building the plan"},
                      Deadline{Phase::uploading, 90, "uploading the bundles"}),
    [](const auto& test) { return std::to_string(test.index); });

TEST_P(ManagerDeadline, APhaseWithoutProgressFailsAndIsTriedAgain) {
  stay(world_, progress_, limit_ - 10);
  EXPECT_FALSE(is_cancelled(world_));
  EXPECT_EQ(last_problem(world_), std::string("the manager is ") + GetParam().activity);
  stay(world_, progress_, 10);
  EXPECT_TRUE(is_cancelled(world_));
  const std::string failure =
      "no progress for " + std::to_string(limit_) + " s while " + GetParam().activity;
  EXPECT_THAT(last_problem(world_), HasSubstr(failure));
  EXPECT_EQ(published<ModelFailed>(world_.all).back().waits_for, protocol::ModelWait::workers);
  EXPECT_EQ(effects_of<PrepareModel>(world_.pass(10'000)).size(), 1U);
  EXPECT_THAT(last_problem(world_), HasSubstr("attempt failed: the manager made " + failure));
}

TEST_P(ManagerDeadline, SlowProgressNeverFails) {
  for (; progress_.done < 50; ++progress_.done) stay(world_, progress_, limit_ - 10);
  EXPECT_FALSE(is_cancelled(world_));
}

TEST_P(ManagerDeadline, TimeWithoutTheHubDoesNotCount) {
  stay(world_, progress_, limit_ - 10);
  stay(world_, progress_, 2 * limit_, /*hub_answers=*/false);
  stay(world_, progress_, limit_ - 10);
  world_.send(Disconnected{});
  stay(world_, progress_, 10, /*hub_answers=*/false);
  world_.send(Connected{});
  stay(world_, progress_, limit_);
  EXPECT_FALSE(is_cancelled(world_));
  stay(world_, progress_, 10);
  EXPECT_TRUE(is_cancelled(world_));
}

TEST(ManagerPhases, ATransferAndTheModelBehindItAreReported) {
  World world = with_model();
  world.deploy("n");
  world.show();
  world.send(Progress{work_of(world), Phase::uploading, 2, 5});
  const auto reports = published<ModelFailed>(world.pass(1000));
  ASSERT_EQ(reports.size(), 2U);
  EXPECT_EQ(reports[0].waits_for, protocol::ModelWait::plan);
  EXPECT_EQ(reports[0].problem, "the manager is uploading the bundles (40%)");
  EXPECT_EQ(reports[1].problem, "the manager is preparing another model");
}

TEST(ManagerPhases, ARefusalOfThePlanIsReportedAlsoDuringTheNextAttempt) {
  World world = with_model();
  const Digest plan = digest_of(published<SetPlan>(prepared(world)).at(0).plan_json);
  world.send(Received{protocol::Refused{0, digest_of("another plan"), 0, "io", "not this"}});
  world.pass(1000);
  EXPECT_EQ(last_problem(world), "the manager is waiting for the hub's answer");
  world.send(Received{protocol::Refused{0, plan, 0, "io", "disk full"}});
  world.pass(1000);
  EXPECT_EQ(last_problem(world), "the hub refused the plan: disk full");
  for (int i = 0; i < 10; ++i) {
    world.pass(3000);
    world.show();
  }
  EXPECT_EQ(effects_of<PrepareModel>(world.all).size(), 2U);
  EXPECT_THAT(last_problem(world), HasSubstr("failed: the hub refused the plan: disk full"));
}

TEST(ManagerPhases, AnOfferOutlastsTheHubsAbsence) {
  World world = with_model();
  prepared(world);
  for (int i = 0; i < 100; ++i) world.pass(3000);
  world.send(HubOnline{});
  EXPECT_EQ(published<SetPlan>(world.show()).size(), 1U);
  EXPECT_EQ(effects_of<PrepareModel>(world.all).size(), 1U);
}

// A model with a plan whose bundles are gone from the hub.
World with_damaged_model() {
  World world;
  world.truth.workers = {worker("w1", 100)};
  const ModelRecord& model = world.deploy_planned(chain("m", 2, 10));
  world.start();
  world.settle(world.all);
  world.all.clear();
  world.show_damaged({model.plan});
  return world;
}

TEST(ManagerRepair, BundlesThatAreGoneAreMadeAgainForTheSamePlan) {
  World world = with_damaged_model();
  const auto orders = effects_of<PrepareModel>(world.all);
  ASSERT_EQ(orders.size(), 1U);
  EXPECT_EQ(orders[0].wanted_plan_json, world.model_named("m").plan_json);
  const Effects done = world.send(Prepared{work_of(world), orders[0].wanted_plan_json, {}});
  EXPECT_EQ(published<SetPlan>(done).size(), 1U);
  world.show_damaged({});
  EXPECT_THAT(effects_of<PrepareModel>(world.pass(60'000)), IsEmpty());
  EXPECT_THAT(published<SetRoutes>(world.all), IsEmpty()) << "nothing moves";
}

TEST(ManagerRepair, NeedsNoWorkers) {
  World world;
  const PlanId plan = world.deploy_planned(chain("m", 2, 10)).plan;
  world.start();
  EXPECT_EQ(effects_of<PrepareModel>(world.show_damaged({plan})).size(), 1U);
}

TEST(ManagerRepair, ThatFailsIsTriedAgainAndFailsNoModel) {
  World world = with_damaged_model();
  world.send(PrepareFailed{work_of(world), Cause::model, "no ONNX"});
  EXPECT_THAT(published<ModelFailed>(world.all), IsEmpty()) << "its jobs would be failed";
  EXPECT_THAT(effects_of<PrepareModel>(world.pass(9000)), IsEmpty());
  EXPECT_EQ(effects_of<PrepareModel>(world.pass(1000)).size(), 1U);
}

TEST(ManagerPreparing, WhileDisconnectedNothingIsDecided) {
  World world = with_model();
  world.send(Disconnected{});
  EXPECT_THAT(effects_of<Publish>(prepared(world)), IsEmpty());
  EXPECT_EQ(published<protocol::ServiceHello>(world.send(Connected{})).size(), 1U);
  EXPECT_EQ(published<SetPlan>(world.show()).size(), 1U);
}

}  // namespace
}  // namespace hyps::manager::testing
