// How the results of second models are printed and drawn.
#include "services/cli/output/findings.hpp"

#include <gmock/gmock.h>

#include "common/vision/types/codec.hpp"
#include "services/cli/cluster/drawn.hpp"

namespace hyps::cli {
namespace {

ImageResult car_with_plate() {
  return *parse_result(R"({"crops": {"plates": {"omitted": 2}, "reader": {"omitted": 0}},
    "detections": [{"label": "car", "id": 2, "score": 0.9, "box": [0, 0, 90, 60], "then": {
      "colour": {"top": [{"id": 0, "label": "blue", "score": 0.7}, {"id": 1, "score": 0.3}]},
      "plates": {"detections": [{"label": "plate", "id": 0, "score": 0.8, "box": [9, 40, 50, 50],
                                 "then": {"reader": {"text": "AB\u001b1", "score": 0.95}}}]},
      "reid": {"embedding": [0.6, 0.8]}}}]})");
}

TEST(Findings, IncludeThoseOfSecondModels) {
  EXPECT_EQ(in_one_line(findings_of(car_with_plate(), 0)),
            "car 0.9000 (colour: blue 0.7000; plates: plate 0.8000 (reader: \"AB\\x1b1\" 0.9500); "
            "reid: embedding of 2 values)");
}

TEST(Findings, OfSecondModelsAreDrawn) {
  const auto marks = marks_of(car_with_plate());
  ASSERT_EQ(marks.size(), 2U);
  EXPECT_EQ(marks[0].text, "car 0.90, blue");
  EXPECT_EQ(marks[1].text, "plate 0.80, \"AB\\x1b1\"");
  EXPECT_EQ(marks[1].outline.at(0).y, 40);
  EXPECT_EQ(marks_of(*parse_result(R"({"text": "AB", "score": 1})")).at(0).text, "\"AB\" 1.0000");
}

TEST(Findings, SayHowManyObjectsGotNoCrop) {
  const ImageResult failed;
  EXPECT_EQ(limits_notice({failed}), "");
  EXPECT_THAT(limits_notice({car_with_plate(), failed, car_with_plate()}),
              ::testing::MatchesRegex("plates did not see 4 objects[^\n]*--max-crops\n"));
}

TEST(Findings, SayThatASecondModelsListWasCut) {
  ImageResult result = car_with_plate();
  EXPECT_FALSE(lacks_objects(result));
  result.detections[0].then["plates"].possibly_cut = true;
  EXPECT_THAT(limits_notice({result}), ::testing::HasSubstr("a limit has cut their list"));
}

}  // namespace
}  // namespace hyps::cli
