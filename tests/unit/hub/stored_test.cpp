// A store that earlier releases wrote, and one that later releases will.
#include <gtest/gtest.h>

#include <nlohmann/json.hpp>

#include "common/base/encoding.hpp"
#include "common/base/json.hpp"
#include "common/cluster/protocol/linked_files.hpp"
#include "services/hub/storage/conversion.hpp"
#include "services/hub/storage/job_json.hpp"
#include "services/hub/storage/keys.hpp"
#include "services/hub/storage/records.hpp"
#include "services/hub/storage/restore.hpp"
#include "tests/support/memory_store.hpp"

namespace hyps::hub {
namespace {

using protocol::FileRef;

using Records = std::map<std::string, std::string>;

// As release 0.1.0 wrote them.
Records stored() {
  return {
      {"m/net", from_hex("485950536c4fcd642d9a66900112000000000000000000000000010000000300"
                         "00006e6574010000000a0000006d6f64656c2e6f6e6e78d20400000000000001"
                         "00000000000000020000000000000000000000130000007b226d6f6465223a22"
                         "6d616a6f72697479227d0a0000007468726f7567687075740500000072656164"
                         "79000000000c0000006e65744030626164636166650000000000000000000000"
                         "0000000000")},
      {"p/net@0badcafe", from_hex("485950539a02a635ce2c0a310112000000000000000000000000010000000300"
                                  "00006e65740000000000000000000000000000000000000000000000000c0000"
                                  "006e6574403062616463616665020000007b7d01000000030000007630320100"
                                  "00000a0000006d6f64656c2e6f6e6e78d2040000000000000100000000000000"
                                  "0200000000000000010000000300000076303202000000773107000000000000"
                                  "0000000000")},
      {"w/w1", from_hex("48595053725dc72889b0a9fe0100020000007731050000000000000000000010"
                        "0000000004000000010600000061767835313205000000302e312e3008000000")},
      {"j/j1", R"({"accepted":1000,"answer":"","askers":[["me/answers","6331"]],"error":"",)"
               R"("finished":0,"image":"00000000000000050000000000000006","job":"j1","latency":0,)"
               R"("model":"net","next_event":2,"partitions":4,"plan":"net@0badcafe",)"
               R"("recoveries":2,"sequence":7,"state":"running","stored":1,)"
               R"("timeline":[[1,1000,0,"accepted","","w1",1.5,null,"why"]],"votes":3})"},
      {"d/j1/x", "16 00000000000000050000000000000006"},
      {"F/00000000000000010000000000000002", "1234 1"},
      {"t/net", "7 1"},
      {"r/w1", R"({"agreements":12,"in_a_row":3,"lies":1,"quarantined":true})"}};
}

// The same by a release that has added a field to each.
Records stored_later() {
  Records records = stored();
  for (auto& [key, record] : records) {
    if (record.starts_with('{')) {
      record.replace(0, 1, R"({"added": [1],)");
    } else if (!record.starts_with("HYPS")) {
      record += " 1";
    }
  }
  const std::string file =
      R"({"name": "model.onnx", "bytes": 1234, "digest": "00000000000000010000000000000002",
          "added": 1})";
  records["m/net"] = R"({"name": "net", "wanted_replication": "{\"mode\":\"majority\"}",
                         "wanted_objective": "throughput", "state": "ready",
                         "plan": "net@0badcafe", "added": {}, "files": [)" +
                     file + "]}";
  records["p/net@0badcafe"] = R"({"name": "net", "plan": "net@0badcafe", "plan_json": "{}",
      "added": 1, "bundles": [{"partition": "v02", "added": 1, "files": [)" +
                              file + R"(]}],
      "routes": [{"partition": "v02", "worker": "w1", "epoch": 7, "added": 1}]})";
  records["w/w1"] = R"({"id": "w1", "incarnation": 5, "memory_bytes": 268435456, "cores": 4,
      "safe_zone": true, "isa": "avx512", "arithmetic": "0.1.0", "max_batch": 8, "added": ""})";
  return records;
}

std::unique_ptr<store::Store> store_of(const Records& records) {
  auto store = store::make_memory_store();
  store::Batch batch;
  for (const auto& [key, record] : records) batch.puts.emplace_back(key, Blob::copy_of(record));
  EXPECT_TRUE(store->write(batch).ok());
  return store;
}

Result<Restored> open(store::Store& store) {
  HYPS_CHECK(convert_store(store));
  return read_records(store);
}

Records records_in(const store::Store& store) {
  Records records;
  EXPECT_TRUE(store.scan("", [&](std::string_view key, const Blob& value) {
    records[std::string(key)] = value.text();
    return true;
  }));
  return records;
}

void expect_all(const Records& records) {
  const auto restored = open(*store_of(records));
  ASSERT_TRUE(restored.ok()) << restored.error().message;
  EXPECT_EQ(restored->damaged, std::vector<std::string>());

  const std::vector<FileRef> files{{"model.onnx", 1234, {1, 2}}};
  protocol::ModelRecord model;
  model.name = ModelName("net");
  model.files = files;
  model.spec.objective = "throughput";
  model.files.push_back(protocol::spec_file(protocol::encode_spec(model.spec)));
  model.former_revision = protocol::revision_of(files).hex();
  model.state = protocol::ModelState::ready;
  model.plan = PlanId("net@0badcafe");
  EXPECT_EQ(restored->models, std::vector{model});

  protocol::ModelRecord plan;
  plan.name = ModelName("net");
  plan.plan = PlanId("net@0badcafe");
  plan.plan_json = "{}";
  plan.bundles = {{PartitionName("v02"), files}};
  plan.routes = {{PartitionName("v02"), WorkerId("w1"), 7}};
  EXPECT_EQ(restored->plans, std::vector{plan});

  const protocol::WorkerInfo worker{WorkerId("w1"), 5, 256U << 20U, 4, true, "avx512", "0.1.0", 8};
  EXPECT_EQ(restored->workers, std::vector{worker});
  EXPECT_EQ(restored->reputations.at(WorkerId("w1")), (voting::Reputation{12, 1, 3, true, 1}));
  EXPECT_EQ(restored->totals.at(ModelName("net")).failed, 1);
  EXPECT_TRUE(restored->files.at({1, 2}).record.verified);
  EXPECT_EQ(restored->files.at({1, 2}).record.bytes, 1234U);

  ASSERT_EQ(restored->jobs.size(), 1U);
  const JobRecord& job = restored->jobs.front();
  EXPECT_EQ(job.summary.plan, PlanId("net@0badcafe"));
  EXPECT_EQ(job.summary.image, (Digest{5, 6}));
  EXPECT_EQ(job.askers, (std::vector<Asker>{{"me/answers", "c1"}}));
  ASSERT_EQ(job.timeline.size(), 1U);
  EXPECT_EQ(job.timeline.front().detail, "why");
  EXPECT_EQ(restored->checkpoints.at(JobId("j1")).at(0), (protocol::TensorRef{"x", 16, {5, 6}}));
  EXPECT_EQ(restored->feature_maps.at(JobId("j1")), 16);
}

TEST(Stored, by_release_0_1_0_is_read) { expect_all(stored()); }

TEST(Stored, by_a_release_that_has_more_fields_is_read) { expect_all(stored_later()); }

TEST(Stored, is_converted_once_and_again_after_an_interruption) {
  const auto store = store_of(stored());
  ASSERT_TRUE(convert_store(*store));
  const Records converted = records_in(*store);
  EXPECT_EQ(converted.at("format"), "3");
  for (const auto& [key, record] : converted) EXPECT_FALSE(record.starts_with("HYPS")) << key;
  Records interrupted = converted;
  interrupted.erase("format");
  interrupted["w/w1"] = stored().at("w/w1");
  const auto again = store_of(interrupted);
  ASSERT_TRUE(convert_store(*again));
  EXPECT_EQ(records_in(*again), converted);
}

TEST(Stored, frame_that_is_damaged_is_listed_and_left) {
  const std::string whole = stored().at("m/net");
  for (std::size_t at = 4; at < whole.size(); ++at) {
    std::string flipped = whole;
    flipped[at] = static_cast<char>(flipped[at] ^ 0x40);
    for (const std::string& damaged : {flipped, whole.substr(0, at)}) {
      const auto store = store_of({{"m/net", damaged}});
      EXPECT_EQ(open(*store).value().damaged.size(), 1U) << at;
      EXPECT_EQ(records_in(*store).at("m/net"), damaged);
    }
  }
}

TEST(Stored, models_keep_what_only_their_texts_said) {
  const auto restored = open(*store_of({
      {"m/a", R"({"name": "a", "state": "waiting", "problem": "it fits nowhere: 1 GB"})"},
      {"m/b", R"({"name": "b", "state": "waiting", "problem": "waits for a manager to plan it"})"},
      {"p/a@1", R"({"name": "a", "plan": "a@1", "plan_json": "needs hyps 0.6.0\n{}"})"},
  }));
  EXPECT_EQ(restored.value().models.at(0).waits_for, protocol::ModelWait::larger_workers);
  EXPECT_EQ(restored->models.at(1).waits_for, protocol::ModelWait::plan);
  EXPECT_EQ(restored->plans.at(0).plan_json, "{}");
}

// A store of release 0.7.0 with the detector "far" and its second model "near".
class StoredModels : public testing::Test {
 protected:
  using Files = std::vector<FileRef>;

  StoredModels() {
    near_ = {file("model.onnx", "near"), file("preprocess.yaml", "size: 1\n"),
             file("reading.yaml", "size: 2\n")};
    Files far{file("model.onnx", "far"), file("preprocess.yaml", "detector: yolov8\n"),
              file("regions.json", "{}")};
    records_["o/deployment/far"] =
        nlohmann::json{
            {"settings", {{"file", {"/far.onnx"}}, {"then", {"near"}}, {"keep", {"newest"}}}},
            {"fingerprint", "print"},
            {"revision", protocol::revision_of(far).hex()}}
            .dump();
    for (const FileRef& one : near_) far.emplace_back(one).name.insert(0, "then1.");
    far_ = far;
    add_model("far", far, {{"then", {"near"}}, {"windows", "3x2"}});
    add_model("near", near_, {{"durable", false}});
  }

  FileRef file(const std::string& name, const std::string& content) {
    records_[file_part_key(digest_of(content), 0)] = content;
    return {name, content.size(), digest_of(content)};
  }
  void add_model(const std::string& name, const Files& files, const nlohmann::json& options) {
    nlohmann::json record{{"name", name}, {"options", options}, {"plan", name + "@1"}};
    for (const FileRef& one : files) {
      record["files"].push_back(
          {{"name", one.name}, {"bytes", one.bytes}, {"digest", one.digest.hex()}});
    }
    records_["m/" + name] = record.dump();
  }

  Records records_;
  Files near_, far_;
};

TEST_F(StoredModels, get_one_file_and_keep_their_plans_and_revisions) {
  const auto store = store_of(records_);
  const Restored restored = open(*store).value();
  const protocol::ModelRecord& far = restored.models.at(0);
  const protocol::ModelRecord& near = restored.models.at(1);
  const std::string text = protocol::encode_spec({.reading = "size: 2\n", .durability = "none"});
  const FileRef spec = protocol::spec_file(text);
  EXPECT_EQ(protocol::encode_spec(near.spec), text);
  EXPECT_EQ(near.files, (Files{near_[0], spec}));
  EXPECT_EQ(store->get(file_part_key(spec.digest, 0)).value().text(), text);
  EXPECT_TRUE(restored.files.at(spec.digest).record.verified);
  EXPECT_EQ(far.files, (Files{far_[0],
                              protocol::spec_file(protocol::encode_spec(far.spec)),
                              far_[3],
                              {"then1.model.json", spec.bytes, spec.digest}}));
  EXPECT_EQ(far.spec.validation, "none");
  EXPECT_EQ(far.plan, PlanId("far@1"));
  EXPECT_EQ(far.former_revision, protocol::revision_of(far_).hex());
}

TEST_F(StoredModels, take_their_origin_from_the_deployments_record) {
  const Restored restored = open(*store_of(records_)).value();
  EXPECT_EQ(parse_json(restored.models.at(0).origin), parse_json(R"({"fingerprint": "print",
      "arguments": {"file": ["/far.onnx"], "windows": [""]}})"));
  EXPECT_EQ(parse_json(restored.models.at(1).origin)["former_reading"], "size: 1\n");
  EXPECT_TRUE(restored.client_records.empty());
}

TEST_F(StoredModels, with_damaged_settings_lack_their_file_and_keep_their_plan) {
  records_[file_part_key(near_[2].digest, 0)] = "size: 3\n";
  const Restored restored = open(*store_of(records_)).value();
  const protocol::ModelRecord& near = restored.models.at(1);
  EXPECT_EQ(near.files.back().name, "model.json");
  EXPECT_FALSE(restored.files.contains(near.files.back().digest));
  EXPECT_EQ(near.spec.durability, "none");
  EXPECT_EQ(near.plan, PlanId("near@1"));
}

TEST(Stored, jobs_keep_what_only_their_texts_said) {
  nlohmann::json record = parse_json(stored().at("j/j1"));
  record["state"] = "failed";
  record["error"] = "v02: 3 workers were lost";
  record["answer"] = R"({"job":"j1","state":"failed","error":"v02: 3 workers were lost"})";
  record["timeline"] = parse_json(R"([
      [1, 1000, 0, "started", "v02", "w2", null, null, "taken from w1, which is busy"],
      [2, 1001, 1, "vote", "v02", "", null, null, "w1, w2 agree; w3 differs"]])");
  const auto store = store_of({{"j/j1", record.dump()}});
  ASSERT_TRUE(convert_store(*store));
  const JobRecord job = decode_job(store->get("j/j1")).value();
  EXPECT_EQ(job.summary.error_code, FailureCode::workers_crashed);
  EXPECT_EQ(parse_json(job.answer), parse_json(R"({"job": "j1", "state": "failed",
      "error": "v02: 3 workers were lost", "error_code": "workers_crashed", "culprit": "cluster",
      "retryable": false})"));
  EXPECT_EQ(job.timeline.at(0).facts, (EventFacts{{}, {}, "w1"}));
  EXPECT_EQ(job.timeline.at(1).facts, (EventFacts{{"w1", "w2"}, {"w3"}, ""}));
}

TEST(Stored, in_another_format_is_refused_with_advice) {
  for (const char* format : {"2", "4"}) {
    Records records = stored();
    records["format"] = format;
    const auto store = store_of(records);
    const Status status = convert_store(*store);
    ASSERT_FALSE(status.ok());
    EXPECT_EQ(status.error().kind, ErrorKind::unsupported);
    EXPECT_NE(status.error().message.find("start that release again"), std::string::npos);
    EXPECT_EQ(records_in(*store), records);
  }
}

}  // namespace
}  // namespace hyps::hub
