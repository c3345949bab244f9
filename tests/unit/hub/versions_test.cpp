// Every result names its revision, and a model can return to its previous one.
#include <gmock/gmock.h>

#include "world.hpp"

namespace hyps::hub {
namespace {

using nlohmann::json;
using testing::ElementsAre;
using testing::HasSubstr;

class Versions : public testing::Test {
 protected:
  Versions() {
    w.add_worker("w1", true);
    w.deploy();
  }
  void serve_pending() {
    const std::vector<protocol::FileRef> files = w.state().models.successors().at(kNet).files;
    w.plan.model_digest = files.front().digest;
    w.from_manager(protocol::SetPlan{kNet, files, partition::to_json(w.plan), {}});
    protocol::SetRoutes set{w.plan_id(), {}, ""};
    for (const auto& part : w.plan.partitions)
      set.routes.push_back({part.name, WorkerId("w1"), ++epoch});
    w.from_manager(set);
    w.pass(2000);
  }
  void send(const std::string& weights, const protocol::ModelSpec& spec = {}) {
    const protocol::FileRef file{"model.onnx", weights.size(), digest_of(weights)};
    w.request(protocol::PartPut{file.digest, file.bytes, 0, Blob::copy_of(weights)});
    w.send_deploy(kNet, {file}, spec);
  }
  // Returns the new revision.
  std::string update(const std::string& weights, const protocol::ModelSpec& spec = {}) {
    send(weights, spec);
    serve_pending();
    return serving();
  }
  std::string serving() { return w.query("model", "net")["revision"]; }
  std::string revision_of_new_result() {
    const std::string job = "job" + std::to_string(++epoch);
    w.infer(job);
    w.settle();
    EXPECT_EQ(w.query("job", job)["revision"], w.answers(job).at(0)["revision"]);
    return w.answers(job).at(0)["revision"];
  }
  std::vector<std::string> states() {
    std::vector<std::string> all;
    const json model = w.query("model", "net");
    for (const json& version : model["versions"]) all.push_back(version["state"]);
    return all;
  }
  json roll_back(const std::string& revision) {
    return w.query(protocol::kRollBack, "net/" + revision);
  }

  World w;
  Epoch epoch = 100;
};

TEST_F(Versions, AResultNamesTheRevisionThatComputedIt) {
  const std::string first = serving();
  EXPECT_EQ(revision_of_new_result(), first);
  send("other weights");
  EXPECT_THAT(states(), ElementsAre("pending", "serving"));
  EXPECT_EQ(revision_of_new_result(), first);
  serve_pending();
  EXPECT_NE(serving(), first);
  EXPECT_EQ(revision_of_new_result(), serving());
  w.crash_hub();
  w.start_hub();
  EXPECT_EQ(w.query("job", "job101")["revision"], first);
}

TEST_F(Versions, ARunningJobKeepsItsRevisionAlsoIfOnlyASettingChanges) {
  const std::string first = serving();
  w.workers.at("w1").mute = true;
  w.infer("slow");
  w.run_dry();
  const std::string second = update("the model", {.objective = "throughput"});
  ASSERT_NE(second, first);
  w.workers.at("w1").mute = false;
  w.settle();
  EXPECT_EQ(w.answers("slow").at(0)["revision"], first);
  EXPECT_EQ(revision_of_new_result(), second);
}

TEST_F(Versions, ARollbackNeedsNoUploadAndCanBeUndone) {
  const std::string first = serving();
  const std::string second = update("other weights");
  w.crash_hub();
  w.start_hub();
  for (const std::string& revision : {first, second, first}) {
    roll_back(revision);
    serve_pending();
    EXPECT_EQ(revision_of_new_result(), revision);
  }
  EXPECT_THAT(states(), ElementsAre("serving", "previous", "earlier", "earlier", "earlier"));
}

TEST_F(Versions, ARepeatedRollbackDoesNotReturnToTheBadVersion) {
  const std::string first = serving();
  update("bad weights");
  roll_back(first);
  roll_back(first);
  serve_pending();
  roll_back(first);
  EXPECT_TRUE(w.state().models.successors().empty());
  EXPECT_EQ(serving(), first);
}

TEST_F(Versions, ARollbackToTheServingOneCancelsAnUpdate) {
  send("other weights");
  roll_back(serving());
  EXPECT_THAT(states(), ElementsAre("serving"));
}

TEST_F(Versions, OnlyThePreviousOneKeepsItsFilesUntilTheModelIsRemoved) {
  const std::string first = serving();
  for (int i = 0; i < 15; ++i) update("weights " + std::to_string(i));
  EXPECT_EQ(states().size(), 11U);
  EXPECT_EQ(w.state().files.size(), 2U);
  EXPECT_THAT(roll_back(first).dump(), HasSubstr("no longer has that version"));
  w.request(protocol::Remove{8, kNet});
  w.pass(1000);
  EXPECT_EQ(w.state().files.size(), 0U);
}

}  // namespace
}  // namespace hyps::hub
