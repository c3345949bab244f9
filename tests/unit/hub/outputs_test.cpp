// Outputs of finished jobs, asked for by a client.
#include <gmock/gmock.h>

#include "common/base/json.hpp"
#include "services/hub/storage/job_json.hpp"
#include "services/hub/storage/keys.hpp"
#include "world.hpp"

namespace hyps::hub {
namespace {

using testing::HasSubstr;

class Outputs : public testing::Test {
 protected:
  void SetUp() override {
    for (const char* id : {"w1", "w2"}) w_.add_worker(id, true);
    w_.deploy();
  }
  void run(const std::string& job) {
    w_.infer(job);
    w_.settle();
  }
  // Of the model of these tests.
  [[nodiscard]] std::string output() const { return w_.plan.partitions.back().inputs[0].name; }
  void ask(const std::string& job, const std::string& tensor) {
    w_.values.clear();
    w_.to_client.clear();
    w_.request(protocol::OutputGet{77, JobId(job), tensor});
  }
  std::string refusal() const {
    EXPECT_TRUE(w_.values.empty());
    if (w_.to_client.size() != 1) return "";
    const auto* refused = std::get_if<protocol::Refused>(&w_.to_client[0]);
    if (refused == nullptr || refused->request != 77) return "";
    return refused->kind + ": " + refused->message;
  }

  World w_;
};

TEST_F(Outputs, AreSentAsTheyAreStored) {
  run("job");
  ask("job", output());
  ASSERT_EQ(w_.values.size(), 1U);
  EXPECT_TRUE(w_.to_client.empty());
  const bus::Arrival& sent = w_.values[0];
  EXPECT_EQ(sent.task.job.text, "job");
  EXPECT_EQ(sent.task.plan, w_.plan.id());
  EXPECT_EQ(sent.tensor, output());
  const auto stored = w_.disk.now().get(feature_map_key(JobId("job"), output()));
  ASSERT_TRUE(stored.ok());
  EXPECT_EQ(sent.data, *stored);
}

TEST_F(Outputs, AndCheckpointsAreAllThatIsSent) {
  run("job");
  for (const char* other : {"@answer", "nothing", ""}) {
    ask("job", other);
    EXPECT_THAT(refusal(), HasSubstr("job job has no output"));
  }
  ask("job", w_.plan.partitions.front().outputs[0].name);
  EXPECT_EQ(w_.values.size(), 1U);
}

// For `hyps get output --draw`.
TEST_F(Outputs, ComeWithThePictureThatWasSent) {
  run("job");
  ask("job", partition::kImageTensor);
  ASSERT_EQ(w_.values.size(), 1U);
  EXPECT_EQ(w_.values[0].data.text(), "image");
}

TEST_F(Outputs, OfNoSuchJobAreRefused) {
  ask("job", output());
  EXPECT_THAT(refusal(), HasSubstr("no job is called 'job'"));
  w_.infer("job");
  ask("job", output());
  EXPECT_THAT(refusal(), HasSubstr("job job is not finished yet"));
}

TEST_F(Outputs, ThatWereCutAreSaidToBe) {
  run("job");
  w_.step(DiskFree{1000, 1LL << 40});  // the reserve is reached: feature maps go
  ask("job", output());
  EXPECT_THAT(refusal(), HasSubstr("not kept any more (the hub's keep_feature_maps"));
}

TEST_F(Outputs, ThatRottedAreNotSent) {
  run("job");
  store::Batch rot;
  rot.puts.emplace_back(feature_map_key(JobId("job"), output()), Blob::copy_of("rotten"));
  ASSERT_TRUE(w_.disk.now().write(rot).ok());
  ask("job", output());
  EXPECT_THAT(refusal(), HasSubstr("is damaged"));
}

// Report has joined them, as a plan in tiles has it.
TEST(OutputsInBands, AreSentJoined) {
  World w;
  const cnn::Value upper{"m#0-1", cnn::DType::f32, {1, 2, 1, 1}};
  const cnn::Value lower{"m#1-3", cnn::DType::f32, {1, 2, 2, 1}};
  auto& parts = w.plan.partitions;
  parts[parts.size() - 2].outputs = {upper, lower};
  parts.back().inputs = {upper, lower};
  for (const char* id : {"w1", "w2"}) w.add_worker(id, true);
  w.deploy();
  w.infer("job");
  w.settle();
  const JobId id("job");
  auto& disk = w.disk.now();
  EXPECT_EQ(disk.get(feature_map_key(id, "m")).value().text(), "m#0-1\nm#1-3\n");
  // The workers of these tests make no tensors.
  auto job = decode_job(disk.get(job_key(id)).value());
  ASSERT_TRUE(job.ok());
  const std::string joined = "aaaabbbbccccddddeeeeffff";
  nlohmann::json answer = parse_json(job->answer);
  answer["outputs"] = {{{"name", "m"},
                        {"shape", {1, 2, 3, 1}},
                        {"digest", digest_of(std::string_view(joined)).hex()}}};
  job->answer = answer.dump();
  store::Batch batch;
  batch.puts.emplace_back(job_key(id), encode_job(*job));
  batch.puts.emplace_back(feature_map_key(id, "m#0-1"), Blob::copy_of("aaaadddd"));
  batch.puts.emplace_back(feature_map_key(id, "m#1-3"), Blob::copy_of("bbbbcccceeeeffff"));
  ASSERT_TRUE(disk.write(batch).ok());
  w.request(protocol::OutputGet{77, id, "m"});
  ASSERT_EQ(w.values.size(), 1U);
  EXPECT_EQ(w.values[0].data.text(), joined);
  batch.puts = {{feature_map_key(id, "m#1-3"), Blob::copy_of("rot")}};
  ASSERT_TRUE(disk.write(batch).ok());
  w.request(protocol::OutputGet{78, id, "m"});
  EXPECT_EQ(w.values.size(), 1U) << "a damaged band is no output";
}

}  // namespace
}  // namespace hyps::hub
