#include "common/cluster/protocol/model_spec.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <set>
#include <string>
#include <variant>

#include "common/cluster/protocol/linked_files.hpp"
#include "common/cluster/protocol/old_spec.hpp"

namespace hyps::protocol {
namespace {

void change_member(bool& flag) { flag = !flag; }
void change_member(int& number) { ++number; }
void change_member(std::string& text) { text += "\"ä\n"; }
void change_member(std::vector<std::string>& list) { list.emplace_back("a:b"); }
void change_member(ModelSpec::Shapes& shapes) { shapes["x"] = {1, 3}; }
void change_member(ModelSpec::FileNames& names) { names["x"] = "input-1.npy"; }

Digest revision_with(const ModelSpec& spec, std::string_view weights = "weights") {
  return revision_of(
      {{"model.onnx", weights.size(), digest_of(weights)}, spec_file(encode_spec(spec))});
}

TEST(ModelSpec, EachSettingSurvivesAndChangesTheRevision) {
  ModelSpec spec;
  std::set<Digest> revisions{revision_with(spec), revision_with(spec, "other weights")};
  ASSERT_EQ(revisions.size(), 2U);
  for (const SpecRow& row : rows_of(spec)) {
    if (row.choices.empty()) {
      std::visit([](auto* member) { change_member(*member); }, row.place);
    } else {
      *std::get<std::string*>(row.place) = row.choices.back();
    }
    const ModelSpec read = decode_spec(encode_spec(spec)).value();
    EXPECT_TRUE(read == spec) << row.key;
    EXPECT_EQ(revision_with(read), revision_with(spec)) << row.key;
    EXPECT_TRUE(revisions.insert(revision_with(spec)).second) << row.key;
  }
}

// A new setting therefore changes no model's revision.
TEST(ModelSpec, OmitsDefaults) {
  EXPECT_EQ(encode_spec({}), "{}\n");
  EXPECT_EQ(encode_spec({.keep = "newest"}), "{\n \"keep\": \"newest\"\n}\n");
}

TEST(ModelSpec, RefusesWhatItDoesNotUnderstand) {
  for (const char* text : {"[]", "{", R"({"keep": "some"})", R"({"fast": 1})", R"({"stride": 1.5})",
                           R"({"stride": 99999999999})", R"({"shapes": {"x": "1x3"}})"}) {
    EXPECT_FALSE(decode_spec(text).ok()) << text;
  }
  EXPECT_THAT(decode_spec(R"({"filter": "bicubic"})").error().message,
              testing::HasSubstr("unknown setting 'filter'"));
}

void expect_converted(const OldFiles& files, const OldRecord& record, const ModelSpec& expected) {
  EXPECT_EQ(encode_spec(convert_spec(files, record).value()), encode_spec(expected));
}

TEST(OldSpec, ReadsMarkerFiles) {
  expect_converted({}, {}, {});
  expect_converted({{"keep-newest", "newest"}, {"half-weights", "half"}, {"any-zone", "any"}}, {},
                   {.weights = "half", .keep = "newest", .any_zone = true});
  expect_converted({{"variant.txt", "fp16\nscaled JPEG\n"}}, {},
                   {.reading = "jpeg: scaled\n", .precision = "fp16"});
}

TEST(OldSpec, ReadsOptions) {
  expect_converted({}, {R"({"keep_newest": true, "half_weights": true, "durable": false,
      "int8": true, "copies": true, "short_results": true, "strategy": "runs", "pins": "a=w1",
      "forbidden": "w1:w2", "tiers": "w1,w2"})"},
                   {.weights = "half",
                    .precision = "int8",
                    .keep = "newest",
                    .durability = "none",
                    .short_results = true,
                    .strategy = "runs",
                    .pin = "a=w1",
                    .forbid = "w1:w2",
                    .tiers = "w1,w2",
                    .copies = true});
  expect_converted({{"regions.json", R"({"windows": "3x2", "then": ["b:car"], "max_crops": 4})"},
                    {"preprocess.yaml", "size: 0\nwindows: needs hyps 0.4.0 on the manager\n"}},
                   {},
                   {.reading = "size: 0\n", .windows = "3x2", .then = {"b:car"}, .max_crops = 4});
}

TEST(OldSpec, KeepsOnlyAnObjectiveThatWasGiven) {
  expect_converted({}, {.objective = "latency"}, {});
  expect_converted({}, {.options = R"({"fixed_objective": true})", .objective = "latency"},
                   {.objective = "latency"});
  expect_converted({}, {.plan_json = "plan", .objective = "throughput"},
                   {.objective = "throughput", .plan_json = "plan"});
  expect_converted({{"fast.json", R"({"stride": 32, "int8": false})"}}, {.objective = "throughput"},
                   {.fast = true, .stride = 32});
}

TEST(OldSpec, ReadsTheReplication) {
  const std::string three = R"({"mode": "majority", "replicas": 3, "quorum": 2})";
  expect_converted({}, {.replication = three}, {.replicas = 3});
  expect_converted({}, {.options = R"({"all_replicas": true})", .replication = three},
                   {.replicas = 3, .replica_mode = "all"});
  expect_converted({}, {.replication = R"({"mode": "first", "replicas": 3, "quorum": 3})"},
                   {.replicas = 3, .quorum = 3, .replica_mode = "first"});
  expect_converted({}, {.replication = R"({"mode": "standby", "replicas": 2, "quorum": 1})"},
                   {.replicas = 2, .replica_mode = "standby"});
}

TEST(OldSpec, ReadsInputsAndGuesses) {
  expect_converted(
      {{"inputs.json", R"({"shapes": {"x": [1, 3]}, "constants": {"y": "input-1.npy"}})"},
       {"guesses.txt", "mean"}},
      {}, {.guesses = "mean", .shapes = {{"x", {1, 3}}}, .constants = {{"y", "input-1.npy"}}});
  EXPECT_FALSE(convert_spec({{"inputs.json", "{}"}}).ok());
}

TEST(OldSpec, TurnsCommentsIntoSettings) {
  expect_converted({{"preprocess.yaml", "size: 1\n"},
                    {"reading.yaml", "size: 2\n# hyps: probability by softmax\n"}},
                   {}, {.reading = "size: 2\nprobability: softmax\n"});
  std::string yaml = "size: 0\ndetector: yolov8\n";
  const std::string reading = "size: 0\njpeg: scaled\ndetector: yolov8\n";
  const OldRecord scaled{R"({"scaled_jpeg": true})"};
  expect_converted({{"preprocess.yaml", yaml}}, scaled, {.reading = reading, .validation = "none"});
  yaml += "# hyps: validate outputs\n";
  expect_converted({{"preprocess.yaml", yaml}}, scaled,
                   {.reading = reading, .validation = "basic"});
  yaml += "# hyps: validate layout\n";
  expect_converted({{"preprocess.yaml", yaml}}, scaled, {.reading = reading});
}

TEST(OldSpec, ReadsEachFormOfBundle) {
  OldFiles files{{"detector.yaml", "detector: needs hyps 0.4.0 on this worker\n"},
                 {"task.yaml", "task: classify\n# hyps: probability by sigmoid\n"},
                 {"probability.txt", "sigmoid"}};
  expect_converted(files, {}, {.reading = "task: classify\nprobability: sigmoid\n"});
  files.erase("probability.txt");
  files["reader.yaml"] = "task: embed\n";
  files["preprocess.yaml"] = "size: 0\n";
  expect_converted(files, {}, {.reading = "size: 0\ntask: embed\n"});
}

}  // namespace
}  // namespace hyps::protocol
