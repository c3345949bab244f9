// What is deployed over a model that runs: it goes on until the new one is ready.
#include <gtest/gtest.h>

#include "services/hub/storage/keys.hpp"
#include "world.hpp"

namespace hyps::hub {
namespace {

// A model that answers, and whatever the manager makes of the world's plan next.
class Deployed : public testing::Test {
 protected:
  void SetUp() override {
    w_.add_worker("w1", true);
    w_.add_worker("w2", false);
    w_.run_dry();
    w_.deploy();
    before_ = w_.plan.id();
  }
  void plan(const std::vector<protocol::FileRef>& files) {
    w_.from_manager(protocol::SetPlan{kNet, files, partition::to_json(w_.plan), {}});
  }
  void route(const std::string& problem = {}) {
    protocol::SetRoutes set{w_.plan.id(), {}, problem};
    for (const auto& part : w_.plan.partitions) {
      set.routes.push_back({part.name, WorkerId("w1"), 50});
    }
    w_.from_manager(set);
  }

  World w_;
  PlanId before_;
};

class Successors : public Deployed {
 protected:
  void SetUp() override {
    Deployed::SetUp();
    next_ = upload("another");
    w_.request(protocol::Deploy{3, kNet, {next_}, ""});
  }
  protocol::FileRef upload(const std::string& content) {
    const protocol::FileRef file{"model.onnx", content.size(),
                                 digest_of(std::string_view(content))};
    w_.request(protocol::PartPut{file.digest, file.bytes, 0, Blob::copy_of(content)});
    return file;
  }
  void plan_next() {
    w_.plan.model_digest = next_.digest;
    plan({next_});
  }
  void route_next(const std::string& problem = {}) {
    route(problem);
    w_.run_dry();
    w_.load_next();
  }
  std::string plan_of_job(const std::string& job) {
    w_.infer(job);
    w_.settle();
    const auto told = w_.query("job", job);
    EXPECT_EQ(told["state"], "done") << told;
    return told["plan"];
  }

  protocol::FileRef next_;
};

TEST_F(Successors, AnswerWhenTheyAreReadyAndNotBefore) {
  EXPECT_EQ(w_.query("model", "net")["state"], "waiting");
  EXPECT_EQ(w_.query("model", "net")["replaces"], before_.text);
  EXPECT_EQ(plan_of_job("job1"), before_.text);
  plan_next();
  EXPECT_EQ(plan_of_job("job2"), before_.text);
  route_next("v01: nobody has room");
  EXPECT_EQ(w_.query("model", "net")["fits_nowhere"], true);
  EXPECT_EQ(plan_of_job("job3"), before_.text);
  route_next();
  EXPECT_EQ(w_.query("model", "net")["state"], "ready");
  EXPECT_FALSE(w_.query("model", "net").contains("replaces"));
  EXPECT_EQ(plan_of_job("job4"), w_.plan.id().text);
  EXPECT_EQ(w_.disk.keys(kSuccessors), 0U);
  EXPECT_EQ(w_.disk.keys(kPlans), 1U);
  EXPECT_EQ(w_.state().files.size(), 2U) << "the previous version keeps its files";
}

TEST_F(Successors, ThatCannotBePlannedLeaveTheModelAlone) {
  w_.infer("job1");
  w_.from_manager(
      protocol::ModelFailed{kNet, {next_}, protocol::ModelWait::nothing, "conv1 has no weights"});
  w_.from_manager(
      protocol::ModelFailed{kNet, {next_}, protocol::ModelWait::nothing, "it comes again"});
  const auto model = w_.query("model", "net");
  EXPECT_EQ(model["state"], "failed");
  EXPECT_EQ(model["problem"], "conv1 has no weights");
  w_.settle();
  EXPECT_EQ(w_.query("job", "job1")["state"], "done");
  EXPECT_EQ(plan_of_job("job2"), before_.text);
  EXPECT_FALSE(w_.state().files.contains(next_.digest));
  // And again: it is planned anew.
  w_.request(protocol::Deploy{4, kNet, {upload("another")}, ""});
  EXPECT_EQ(w_.query("model", "net")["state"], "waiting");
}

TEST_F(Successors, OfTheSameWeightsThatCannotBePlannedLeaveTheModelAlone) {
  const auto files =
      w_.send_deploy(kNet, w_.state().models.at(kNet).files, {.objective = "throughput"});
  const protocol::ModelFailed failed{kNet, files, protocol::ModelWait::nothing, "no"};
  w_.from_manager(failed);
  w_.from_manager(failed);
  EXPECT_EQ(w_.state().models.at(kNet).state, protocol::ModelState::ready);
  EXPECT_EQ(w_.query("model", "net")["state"], "failed");
  EXPECT_EQ(plan_of_job("job1"), before_.text);
}

TEST_F(Successors, SurviveTheHub) {
  plan_next();
  w_.crash_hub();
  w_.start_hub();
  w_.run_dry();
  EXPECT_EQ(w_.query("model", "net")["state"], "waiting");
  EXPECT_EQ(plan_of_job("job1"), before_.text);
  route_next();
  EXPECT_EQ(plan_of_job("job2"), w_.plan.id().text);
}

TEST_F(Successors, AreDroppedWhenWhatRunsIsDeployedAgain) {
  plan_next();
  w_.request(protocol::Deploy{4, kNet, w_.state().models.at(kNet).files, ""});
  EXPECT_EQ(w_.query("model", "net")["state"], "ready");
  EXPECT_EQ(plan_of_job("job1"), before_.text);
  EXPECT_FALSE(w_.state().files.contains(next_.digest));
  EXPECT_EQ(w_.disk.keys(kSuccessors), 0U);
  EXPECT_EQ(w_.disk.keys(kPlans), 1U);
}

TEST_F(Successors, GoWithTheModel) {
  plan_next();
  w_.request(protocol::Remove{4, kNet});
  w_.run_dry();
  EXPECT_TRUE(w_.state().models.successors().empty());
  EXPECT_TRUE(w_.state().files.empty());
  for (const char* kind : {kModels, kSuccessors, kPlans}) EXPECT_EQ(w_.disk.keys(kind), 0U) << kind;
}

// The same deployment, cut otherwise.
class BetterPlans : public Deployed {
 protected:
  void SetUp() override {
    Deployed::SetUp();
    files_ = w_.state().models.at(kNet).files;
    w_.plan.threshold.value = 12345;
    plan(files_);
  }
  PlanId plan_now() { return w_.state().models.at(kNet).plan; }

  std::vector<protocol::FileRef> files_;
};

TEST_F(BetterPlans, TakeOverWhenTheirWorkersHaveLoadedThem) {
  ASSERT_NE(w_.plan.id(), before_);
  w_.infer("job1");
  EXPECT_EQ(w_.query("model", "net")["state"], "ready") << "nobody has asked for another";
  EXPECT_FALSE(w_.query("model", "net").contains("replaces"));
  route();
  EXPECT_EQ(plan_now(), before_) << "it is not loaded yet";
  w_.settle();
  EXPECT_EQ(w_.query("job", "job1")["state"], "done");
  w_.load_next();
  EXPECT_EQ(plan_now(), w_.plan.id());
  w_.infer("job2");
  w_.settle();
  EXPECT_EQ(w_.query("job", "job2")["plan"], w_.plan.id().text);
  EXPECT_EQ(w_.disk.keys(kSuccessors), 0U);
  EXPECT_EQ(w_.disk.keys(kPlans), 1U);
  EXPECT_EQ(w_.state().models.at(kNet).files, files_);
  EXPECT_EQ(w_.state().files.size(), 1U);
}

TEST_F(BetterPlans, SurviveTheHub) {
  w_.crash_hub(w_.disk.unsynced());
  w_.start_hub();
  w_.run_dry();
  EXPECT_EQ(plan_now(), before_);
  route();
  w_.infer("job1");
  w_.settle();
  w_.load_next();
  EXPECT_EQ(plan_now(), w_.plan.id());
}

// Managers of every release plan what has no plan, and place what has one.
TEST_F(Successors, AreShownToManagersBesideTheModel) {
  w_.advance(100);
  const auto& models = std::get<protocol::Snapshot>(w_.to_manager.back()).models;
  ASSERT_EQ(models.size(), 2U);
  EXPECT_EQ(models[0].plan, before_);
  EXPECT_FALSE(models[0].routes.empty());
  EXPECT_EQ(models[1].name, kNet);
  EXPECT_TRUE(models[1].plan.empty());
  EXPECT_EQ(models[1].files, std::vector{next_});
}

}  // namespace
}  // namespace hyps::hub
