// Jobs without durability, and durable jobs on a slow disk.
#include <gmock/gmock.h>

#include "services/hub/storage/keys.hpp"
#include "tests/unit/hub/copies.hpp"

namespace hyps::hub {
namespace {

class Durability : public Copies {
 protected:
  Durability() : Copies(little_memory()) {}
  static Config little_memory() {
    Config config = counted_config();
    config.max_volatile_bytes = 50;  // Ten images.
    return config;
  }
};

TEST_F(Durability, NoneNeedsNoDiskAndSurvivesAWorker) {
  const std::pair before(w.disk.writes, w.syncs);
  w.step(DiskFree{0, 1 << 30});
  const int pruned = w.disk.writes - before.first;
  send("live", "all", "none");
  w.kill_worker("w1");
  w.settle();
  const auto result = w.answers("live").at(0);
  EXPECT_EQ(result["top"], w.expected_top("image"));
  EXPECT_EQ(result["recoveries"], 1);
  EXPECT_EQ(result["durability"], "none");
  EXPECT_EQ(w.events("live", "accepted").at(0)["durability"], "none");
  EXPECT_EQ(w.query("job", "live")["answer"], result);
  EXPECT_EQ(std::pair(w.disk.writes - pruned, w.syncs), before);
}

TEST_F(Durability, TheModelsSettingSurvivesARestartAndAJobOverridesIt) {
  const auto files = w.send_deploy(kNet, w.state().models.at(kNet).files, {.durability = "none"});
  w.from_manager(protocol::SetPlan{kNet, files, partition::to_json(w.plan), {}});
  w.route_all();
  pass(500);
  send("live");
  send("kept", "all", "full");
  w.crash_hub();
  w.start_hub();
  w.settle();
  EXPECT_EQ(w.query("model", "net")["durability"], "none");
  EXPECT_TRUE(w.answers("live").empty());
  EXPECT_FALSE(w.answers("kept").at(0).contains("durability"));
}

TEST_F(Durability, AJobWhoseImageWasNeverSyncedIsForgottenAndCanBeSentAgain) {
  w.disk_syncs = false;
  send("torn");
  w.crash_hub(w.disk.unsynced());
  ASSERT_EQ(w.disk.keys(job_key(JobId("torn"))), 1U);
  w.disk.lose(feature_map_key(JobId("torn"), partition::kImageTensor));
  w.disk_syncs = true;
  w.start_hub();
  w.settle();
  EXPECT_TRUE(w.answers("torn").empty());
  EXPECT_EQ(w.disk.keys(job_key(JobId("torn"))) + w.disk.keys(feature_map_refs_of(JobId("torn"))),
            0U);
  send("torn");
  w.settle();
  EXPECT_EQ(w.answers("torn").at(0)["state"], "done");
}

TEST_F(Durability, BadValuesAndTooManyImagesAreRefused) {
  send("typo", "all", "off");
  EXPECT_EQ(w.answers("typo").at(0)["error"], "durability must be 'full' or 'none'");
  for (int i = 0; i <= 10; ++i) send(std::to_string(i), "all", "none");
  w.settle();
  EXPECT_EQ(w.answers("9").at(0)["state"], "done");
  EXPECT_THAT(w.answers("10").at(0).dump(), testing::HasSubstr("max_volatile_bytes"));
  EXPECT_LE(w.state().finished.volatile_bytes() + w.state().jobs.volatile_bytes(), 50);
}

TEST_F(Durability, WorkersContinueDuringASlowSyncAndTheLatencyIncludesIt) {
  w.disk_syncs = false;
  for (int i = 0; i < 12; ++i) send(std::to_string(i));
  pass(6000);
  EXPECT_EQ(w.computed("11", "ingest+v01+report"), 1);
  EXPECT_TRUE(w.answers("0").empty());
  w.disk_syncs = true;
  w.step(Synced{w.disk.sync()});
  EXPECT_EQ(w.answers("0").at(0)["latency_ms"], 6000);
  EXPECT_EQ(w.query("job", "0")["answer"], w.answers("0")[0]);
}

TEST_F(Durability, AResultWithoutItWaitsUntilAnOlderDurableFrameIsSupersededOnDisk) {
  stall("w1", 60'000);
  send("older", "newest", "full");
  pass(300);
  ASSERT_EQ(w.events("older", "started").at(0)["worker"], "w1");
  w.disk_syncs = false;
  send("newer", "newest", "none");
  pass(5000);
  ASSERT_EQ(w.state().find_summary(JobId("older"))->superseded_by, JobId("newer"));
  EXPECT_TRUE(w.answers("newer").empty()) << "after a crash, the older frame would run again";
  w.disk_syncs = true;
  w.step(Synced{w.disk.sync()});
  EXPECT_EQ(w.answers("newer").at(0)["state"], "done");
}

TEST_F(Durability, HeavyWritesBringAWarning) {
  for (std::int64_t second = 0; second < 4000; second += 100) {
    pass(100'000);
    w.step(DiskFree{1LL << 34, 1LL << 35, second * 1'000'000});
    EXPECT_EQ(w.query("status")["advice"].dump().find("GB") != std::string::npos, second >= 3600);
  }
  EXPECT_THAT(w.query("status")["advice"].dump(),
              testing::ContainsRegex("86 GB per day.*--durability none"));
}

TEST(SlowDisk, ABufferedCheckpointIsNotCalledStored) {
  World w;
  w.add_worker("w1", true);
  w.deploy();
  w.infer("job");
  w.disk_buffers = true;
  w.disk_syncs = false;
  w.run_dry();
  EXPECT_TRUE(w.events("job", "stored").empty());
  w.step(Synced{w.disk.sync()});
  EXPECT_EQ(w.events("job", "stored").size(), 1U);
}

TEST(SlowDisk, AnUploadWaitsForIt) {
  World w;
  w.disk_buffers = true;
  w.disk_syncs = false;
  const Blob part = Blob::of(std::string("weights"));
  w.request(protocol::PartPut{digest_of(part.bytes()), part.size(), 0, part});
  EXPECT_TRUE(w.to_client.empty());
  w.step(Synced{w.disk.sync()});
  EXPECT_TRUE(std::holds_alternative<protocol::PartStored>(w.to_client.at(0)));
}

}  // namespace
}  // namespace hyps::hub
