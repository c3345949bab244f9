// The tasks `embed` and `text`, and the key max_detections.
#include <gmock/gmock.h>

#include <cmath>
#include <nlohmann/json.hpp>

#include "common/base/json.hpp"
#include "common/vision/answer/answer.hpp"
#include "common/vision/answer/labels.hpp"

namespace hyps::answer {
namespace {

// The result without its outputs, or else the error's message.
nlohmann::json task_result(Task task, const cnn::Shape& shape, std::vector<float> values,
                           const std::string& labels = "") {
  const cnn::Tensor tensor = cnn::Tensor::floats(shape, std::move(values));
  const Reader reader{parse_labels(labels), {}, task};
  const auto text = report({{"y", tensor.type, shape}}, {tensor}, reader, 5, {});
  if (!text) return text.error().message;
  EXPECT_TRUE(check(reader, {{"y", tensor.type, shape}}).ok());
  auto result = parse_json(*text);
  result.erase("outputs");
  return result;
}

TEST(Embed, HasLengthOne) {
  EXPECT_EQ(task_result(Task::embed, {1, 3, 1, 1}, {1, -1, 1}).dump(),
            R"({"embedding":[0.57735,-0.57735,0.57735]})");
  EXPECT_EQ(task_result(Task::embed, {2}, {3e37F, 4e37F}).dump(), R"({"embedding":[0.6,0.8]})");
  EXPECT_EQ(task_result(Task::embed, {1, 2}, {0, 0}).dump(), R"({"embedding":[0.0,0.0]})");
  EXPECT_THAT(task_result(Task::embed, {1, 2}, {NAN, 1}).dump(), ::testing::HasSubstr("NaN"));
}

TEST(Embed, NeedsExactlyOneVectorOrSequence) {
  const Reader reader{{}, {}, Task::embed};
  const cnn::Value vector{"a", cnn::DType::f32, {1, 4096}};
  const cnn::Value table{"b", cnn::DType::f32, {1, 7, 8}};
  EXPECT_TRUE(check(reader, {table, vector}).ok());
  EXPECT_TRUE(check(reader, {table}).ok());
  EXPECT_FALSE(check(reader, {table, table}).ok());
  EXPECT_FALSE(check(reader, {vector, vector}).ok());
  EXPECT_FALSE(check(reader, {{"a", cnn::DType::f32, {1, 4097}}}).ok());
  EXPECT_FALSE(check(reader, {{"a", cnn::DType::i64, {1, 8}}}).ok());
}

// One step for each class, which gets the probability 1.
nlohmann::json spelled(const std::vector<int>& ids, int classes, const std::string& labels) {
  std::vector<float> scores;
  for (const int id : ids) {
    for (int k = 0; k < classes; ++k) scores.push_back(k == id ? 1 : 0);
  }
  return task_result(Task::text, {1, std::ssize(ids), classes}, scores, labels);
}

TEST(Text, JoinsRepeatsUnlessABlankPartsThem) {
  EXPECT_EQ(spelled({0, 1, 1, 0, 1, 2, 2, 0}, 3, "a\nü\n").dump(), R"({"score":1.0,"text":"aaü"})");
  EXPECT_EQ(spelled({0, 0}, 3, "a\nb\n").dump(), R"({"score":0.0,"text":""})");
}

TEST(Text, HasSpacesWhereTheLabelsLoseThem) {
  EXPECT_EQ(spelled({1, 2, 3, 4, 1, 5, 3}, 6, "a\n \nb\n \n")["text"], "a b a b");
  for (const char* labels : {"", "a\nb\n", "-\na\nb\nc\nd\ne\n"}) {
    EXPECT_THAT(spelled({1}, 6, labels).dump(), ::testing::HasSubstr("characters for 6 classes"));
  }
}

TEST(Text, ScoresProbabilitiesAndLogitsAlike) {
  std::vector<float> scores{0.4F, 0.6F, 0, 0.1F, 0.9F, 0, 0.2F, 0.3F, 0.5F};
  const std::string expected = R"({"score":0.7,"text":"ab"})";
  EXPECT_EQ(task_result(Task::text, {3, 1, 3}, scores, "a\nb").dump(), expected);
  for (float& score : scores) score = std::log(score) + 7;
  EXPECT_EQ(task_result(Task::text, {1, 3, 3}, scores, "a\nb").dump(), expected);
  scores[5] = NAN;
  EXPECT_THAT(task_result(Task::text, {1, 3, 3}, scores, "a\nb").dump(),
              ::testing::HasSubstr("NaN"));
  EXPECT_THAT(task_result(Task::text, {1, 9}, scores, "a\nb").dump(),
              ::testing::HasSubstr("steps"));
}

TEST(MaxDetections, IsWrittenOnlyIfItWasChanged) {
  const auto parsed = [](const std::string& limit) {
    return parse_detector("detector: yolov8\nmax_detections: " + limit, {});
  };
  const Reader usual{{}, parsed("100")->detector};
  EXPECT_THAT(to_yaml(usual), ::testing::Not(::testing::HasSubstr("max_detections")));
  const Reader raised{{}, parsed("1000")->detector};
  EXPECT_EQ(parse_detector(to_yaml(raised), {})->detector->max_detections, 1000);
  for (const char* limit : {"0", "-1", "1001", "2.5", "many", "[3]", ""}) {
    EXPECT_FALSE(parsed(limit).ok()) << limit;
  }
}

}  // namespace
}  // namespace hyps::answer
