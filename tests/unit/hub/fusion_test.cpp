// An uncut network runs as one task, and its raw outputs are recomputed on request.
#include <gmock/gmock.h>

#include "services/hub/storage/keys.hpp"
#include "tests/unit/hub/copies.hpp"

namespace hyps::hub {
namespace {

class Fusion : public Copies {
 protected:
  // Returns the output's digest, or the reason for a refusal.
  std::string fetch_output(const std::string& job) {
    w.values.clear();
    w.request(protocol::OutputGet{5, JobId(job), "y"});
    w.run_dry();
    return w.values.empty() ? std::get<protocol::Refused>(w.to_client.back()).message
                            : digest_of(w.values[0].data.bytes()).hex();
  }
};

TEST_F(Fusion, StoresOnlyImageAndResultButReportsEveryPartition) {
  EXPECT_EQ(w.answers("warm").at(0)["top"], w.expected_top("image"));
  EXPECT_EQ(w.computed("warm", "ingest+v01+report"), 1);
  EXPECT_EQ(w.disk.keys(feature_maps_of(JobId("warm"))), 2U);
  for (const char* kind : {"started", "stored"}) {
    std::vector<std::string> names;
    for (const auto& event : w.events("warm", kind)) names.push_back(event["partition"]);
    EXPECT_THAT(names, testing::ElementsAre("ingest", "v01", "report"));
  }
  EXPECT_EQ(w.query("job", "warm")["stored"], 3);
  EXPECT_EQ(w.query("model", "net")["partitions"], 3);
  EXPECT_THAT(w.query("partitions").dump(), testing::Not(testing::HasSubstr("+")));
}

TEST_F(Fusion, RecomputesAnOutputOnceAndInvisiblyEvenAfterARestart) {
  w.crash_hub();
  w.start_hub();
  pass(4000);  // The alert about the restart is written.
  const int writes = w.disk.writes;
  for (int i = 0; i < 2; ++i)
    EXPECT_EQ(w.answers("warm")[0]["outputs"][0]["digest"], fetch_output("warm"));
  EXPECT_EQ(w.times_sent("@image"), 2U);
  EXPECT_EQ(w.query("jobs")["jobs"].size(), 1U);
  EXPECT_EQ(w.query("status")["jobs_running"], 0);
  pass(3000);
  EXPECT_TRUE(w.state().jobs.empty());
  EXPECT_EQ(w.disk.writes, writes);
}

TEST_F(Fusion, NeverPassesOffTheOutputOfAnotherModel) {
  const std::string other = "another model";
  const protocol::FileRef file{"model.onnx", other.size(), digest_of(std::string_view(other))};
  w.plan.partitions[1].name = PartitionName("v02");  // The name enters the fake outputs.
  w.request(protocol::PartPut{file.digest, file.bytes, 0, Blob::copy_of(other)});
  w.request(protocol::Deploy{2, kNet, {file}, ""});
  w.from_manager(protocol::SetPlan{kNet, {file}, partition::to_json(w.plan), {}});
  w.route_all();
  pass(500);
  EXPECT_THAT(fetch_output("warm"), testing::HasSubstr("its model has changed"));
  w.request(protocol::Remove{3, kNet});
  EXPECT_THAT(fetch_output("warm"), testing::HasSubstr("its model was removed"));
  EXPECT_TRUE(w.state().jobs.empty());
}

TEST_F(Fusion, KeepsOutputsOnRequestAndForArrays) {
  UserInput input{kNet, Blob::copy_of(std::string("image")), "asked", {}, {}};
  input.outputs = "keep";
  w.step(input);
  w.infer("array", "\x93NUMPY");
  w.settle();
  for (const char* job : {"asked", "array"}) {
    EXPECT_TRUE(w.disk.now().get(feature_map_key(JobId(job), "y")).ok()) << job;
  }
}

TEST_F(Fusion, AJobFallsBackWhenItsWorkerReturnsAsANestedCluster) {
  send("job");
  for (const char* id : {"w3", "w2", "w1"}) w.kill_worker(id);
  w.start_worker("w1");
  w.settle();
  EXPECT_EQ(w.answers("job").at(0)["top"], w.expected_top("image"));
  EXPECT_EQ(w.computed("job", "v01"), 1);
}

TEST_F(Fusion, AnUnusedWorkerIsExplained) {
  EXPECT_TRUE(w.query("status")["advice"].empty());
  for (const char* id : {"w4", "w5"}) w.add_worker(id, false);
  w.run_dry();
  EXPECT_THAT(w.query("status")["advice"].dump(),
              testing::ContainsRegex("2 workers unused: outside the safe zone.*hyps token create"));
}

TEST_F(Fusion, OneNestedClusterDoesNotEndIt) {
  w.kill_worker("w1");
  w.start_worker("w1");
  pass(200);
  send("job");
  w.settle();
  EXPECT_EQ(w.computed("job", "ingest+v01+report"), 1);
}

}  // namespace
}  // namespace hyps::hub
