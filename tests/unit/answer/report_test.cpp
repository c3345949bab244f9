#include <gmock/gmock.h>

#include <cmath>
#include <limits>
#include <nlohmann/json.hpp>

#include "common/base/digest.hpp"
#include "common/base/json.hpp"
#include "common/base/random.hpp"
#include "common/vision/answer/answer.hpp"

namespace hyps::answer {
namespace {

using ::testing::HasSubstr;

nlohmann::json report_of(std::vector<float> scores, const std::vector<std::string>& labels,
                         int top) {
  const auto count = static_cast<std::int64_t>(scores.size());
  const cnn::Tensor tensor = cnn::Tensor::floats({1, count}, std::move(scores));
  return parse_json(
      report({{"prob", tensor.type, tensor.shape}}, {tensor}, {labels, {}}, top, {}).value());
}

TEST(Report, NamesTheBestClassesInOrder) {
  const auto answer = report_of({0.25F, 0.97F, -3, 0.25F}, {"a", "b", "c", "d"}, 3);
  EXPECT_EQ(
      answer["top"].dump(),
      R"([{"id":1,"label":"b","score":0.97},{"id":0,"label":"a","score":0.25},{"id":3,"label":"d","score":0.25}])");
  ASSERT_EQ(answer["outputs"].size(), 1U);
  const auto& output = answer["outputs"][0];
  EXPECT_EQ(output["name"], "prob");
  EXPECT_EQ(output["type"], "float32");
  EXPECT_EQ(output["shape"], nlohmann::json({1, 4}));
  EXPECT_EQ(output["values"], nlohmann::json({0.25, 0.97, -3.0, 0.25}));
  const std::vector<float> scores{0.25F, 0.97F, -3, 0.25F};
  EXPECT_EQ(output["digest"], digest_of(std::as_bytes(std::span(scores))).hex());
}

TEST(Report, GivesNoMoreClassesThanThereAre) {
  EXPECT_EQ(report_of({1, 2}, {}, 5)["top"].size(), 2U);
  EXPECT_EQ(report_of({1, 2}, {"only"}, 5)["top"][0]["label"], "");
  EXPECT_EQ(report_of({1, 2}, {}, 0)["top"].size(), 0U);
  EXPECT_EQ(report_of({}, {}, 5)["top"].size(), 0U);
}

TEST(Report, PrintsScoresThatReadBackAsTheSameFloat) {
  Random random(1);
  for (int k = 0; k < 2000; ++k) {
    const float score =
        std::ldexp(random.uniform(-1, 1), static_cast<int>(random.between(-120, 120)));
    const auto top = report_of({score}, {}, 1)["top"];
    ASSERT_EQ(static_cast<float>(top[0]["score"].get<double>()), score);
  }
}

cnn::Tensor bytes_tensor(cnn::DType type, cnn::Shape shape, const std::string& bytes) {
  return {type, std::move(shape), Blob::copy_of(bytes)};
}

nlohmann::json report_of_all(const std::vector<cnn::Tensor>& tensors) {
  std::vector<cnn::Value> outputs;
  for (const cnn::Tensor& tensor : tensors) {
    outputs.push_back({"y" + std::to_string(outputs.size()), tensor.type, tensor.shape});
  }
  return parse_json(report(outputs, tensors, {}, 5, {}).value());
}

TEST(Report, TellsEveryOutputOfEveryType) {
  const float nan = std::numeric_limits<float>::quiet_NaN();
  const auto answer =
      report_of_all({cnn::Tensor::floats({1, 2}, {0.5F, nan}),
                     cnn::Tensor::integers({2}, {-3, 9'007'199'254'740'993}),
                     bytes_tensor(cnn::DType::i32, {1}, std::string("\xff\xff\xff\xff", 4)),
                     bytes_tensor(cnn::DType::u8, {}, "\xfe"),
                     bytes_tensor(cnn::DType::boolean, {2}, std::string("\1\0", 2))});
  std::string told;
  for (const auto& output : answer["outputs"]) {
    told += output["name"].get<std::string>() + " " + output["type"].get<std::string>() + " " +
            output["shape"].dump() + " " + output["values"].dump() + "\n";
  }
  EXPECT_EQ(told,
            "y0 float32 [1,2] [0.5,null]\n"
            "y1 int64 [2] [-3,9007199254740993]\n"
            "y2 int32 [1] [-1]\n"
            "y3 uint8 [] [254]\n"
            "y4 bool [2] [true,false]\n");
  EXPECT_FALSE(answer.contains("top")) << "several outputs are no classes";
}

TEST(Report, TellsValuesUpToABoundOfAllTogether) {
  const auto half = cnn::Tensor::floats({1, 2048}, std::vector<float>(2048, 1));
  const auto one = cnn::Tensor::floats({1, 1}, {1});
  const nlohmann::json told = report_of_all({half, half});
  for (const auto& output : told.at("outputs")) {
    EXPECT_EQ(output["values"].size(), 2048U);
  }
  const nlohmann::json untold = report_of_all({half, one, half});
  for (const auto& output : untold.at("outputs")) {
    EXPECT_FALSE(output.contains("values"));
    EXPECT_TRUE(output.contains("digest"));
  }
}

TEST(Report, NamesClassesOnlyWhereThereAreSome) {
  const auto names_classes = [](const cnn::Shape& shape) {
    const auto count = static_cast<std::size_t>(cnn::element_count(shape));
    return report_of_all({cnn::Tensor::floats(shape, std::vector<float>(count, 1))})
        .contains("top");
  };
  EXPECT_TRUE(names_classes({1, 10}));
  EXPECT_TRUE(names_classes({2, 10}));
  EXPECT_TRUE(names_classes({1, 10, 1, 1}));
  EXPECT_FALSE(names_classes({10}));
  EXPECT_FALSE(names_classes({1, 10, 1}));
  EXPECT_FALSE(names_classes({1, 10, 1, 2}));
  EXPECT_FALSE(names_classes({1, 1, 8, 8}));
  EXPECT_FALSE(report_of_all({cnn::Tensor::integers({1, 2}, {1, 2})}).contains("top"));
}

TEST(Report, FailsRatherThanListAScoreThatIsNoNumber) {
  const float nan = std::numeric_limits<float>::quiet_NaN();
  EXPECT_EQ(report_of({nan, 1, nan, -1}, {}, 2)["top"][1]["id"], 3);
  EXPECT_EQ(report_of({-HUGE_VALF, 1, -HUGE_VALF}, {}, 3)["top"].size(), 1U) << "they are masked";
  for (const float bad : {nan, HUGE_VALF}) {
    const auto result = report({{"y", cnn::DType::f32, {1, 2}}},
                               {cnn::Tensor::floats({1, 2}, {1, bad})}, {}, 5, {});
    ASSERT_FALSE(result);
    EXPECT_EQ(result.error().cause, Error::Cause::not_finite);
  }
}

TEST(Report, SurvivesLabelsInAForeignEncoding) {
  EXPECT_THAT(report_of({1}, {"caf\xe9"}, 1)["top"][0]["label"].get<std::string>(),
              HasSubstr("caf"));
}

}  // namespace
}  // namespace hyps::answer
