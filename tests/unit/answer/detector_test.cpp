// Each layout, with outputs made for one box: a dog (class 1 of 3) around (40, 24) of a 64 x 64
// input, 16 wide and 8 high, score 0.72.
#include "common/vision/answer/detector.hpp"

#include <gmock/gmock.h>

#include <cmath>

namespace hyps::answer {
namespace {

using ::testing::HasSubstr;

constexpr double kObjectness = 0.9;
constexpr double kClass = 0.8;
const image::Placement kWhole{.width = 64, .height = 64, .input_width = 64, .input_height = 64};
const std::vector<std::string> kLabels{"person", "dog", "cat"};

float logit(double p) { return static_cast<float>(std::log(p / (1 - p))); }

struct Made {
  std::vector<cnn::Value> values;
  std::vector<cnn::Tensor> tensors;
};

Made made(cnn::Shape shape, std::vector<float> data, const std::string& name = "output") {
  return {{{name, cnn::DType::f32, shape}}, {cnn::Tensor::floats(shape, std::move(data))}};
}

void expect_the_dog(const Detector& detector, const Made& outputs) {
  const auto found = detect(detector, outputs.values, outputs.tensors, kLabels, kWhole);
  ASSERT_TRUE(found.ok()) << found.error().message;
  ASSERT_EQ(found->size(), 1U) << to_string(detector.family);
  const Detection& dog = found->front();
  EXPECT_EQ(dog.id, 1);
  EXPECT_NEAR(dog.score, kObjectness * kClass, 1e-6);
  EXPECT_NEAR(dog.box.x1, 32, 1e-3);
  EXPECT_NEAR(dog.box.y1, 20, 1e-3);
  EXPECT_NEAR(dog.box.x2, 48, 1e-3);
  EXPECT_NEAR(dog.box.y2, 28, 1e-3);
}

constexpr std::int64_t kCells = 64 + 16 + 4;  // of strides 8, 16 and 32

TEST(Detector, ReadsRowsWithObjectness) {
  std::vector<float> rows(3 * kCells * 8, 0);
  const std::vector<float> dog{40, 24, 16, 8, kObjectness, 0.1F, kClass, 0.1F};
  std::copy(dog.begin(), dog.end(), rows.begin() + 100 * 8);
  const Made outputs = made({1, 3 * kCells, 8}, rows);
  const auto recognised = recognise({{"images", cnn::DType::f32, {1, 3, 64, 64}}}, outputs.values);
  ASSERT_TRUE(recognised.has_value());
  EXPECT_EQ(recognised->family, Family::yolov5);
  expect_the_dog(*recognised, outputs);
}

TEST(Detector, ReadsColumnsWithoutObjectness) {
  std::vector<float> columns(7 * kCells, 0);
  const std::vector<float> dog{40, 24, 16, 8, 0.1F, kObjectness * kClass, 0.1F};
  for (std::size_t c = 0; c < dog.size(); ++c) columns[c * kCells + 50] = dog[c];
  const Made outputs = made({1, 7, kCells}, columns);
  const auto recognised = recognise({{"images", cnn::DType::f32, {1, 3, 64, 64}}}, outputs.values);
  ASSERT_TRUE(recognised.has_value());
  EXPECT_EQ(recognised->family, Family::yolov8);
  expect_the_dog(*recognised, outputs);
  // Some exporters turn them round.
  std::vector<float> rows(7 * kCells, 0);
  std::copy(dog.begin(), dog.end(), rows.begin() + 50 * 7);
  expect_the_dog(*recognised, made({1, kCells, 7}, rows));
}

TEST(Detector, SuppressesAcrossClassesOnlyIfAsked) {
  const Made outputs = made({1, 2, 6}, {32, 20, 48, 28, 0.72F, 1, 33, 20, 48, 28, 0.5F, 2});
  const auto with = [&](const std::string& yaml) {
    return parse_detector(yaml, outputs.values).value().detector.value_or(Detector());
  };
  EXPECT_EQ(
      detect(with("detector: finished"), outputs.values, outputs.tensors, kLabels, kWhole)->size(),
      2U);
  expect_the_dog(with(to_yaml(with("detector: finished\niou_across_classes: 0.7"))), outputs);
}

// Cell (2, 1) of the grid of 4 x 4, stride 16.
TEST(Detector, ReadsRowsOnAGrid) {
  std::vector<float> rows(kCells * 8, 0);
  const std::vector<float> dog{0.5F, 0.5F, 0, std::log(0.5F), kObjectness, 0.1F, kClass, 0.1F};
  std::copy(dog.begin(), dog.end(), rows.begin() + (64 + 4 + 2) * 8);
  const Made outputs = made({1, kCells, 8}, rows);
  const auto recognised = recognise({{"images", cnn::DType::f32, {1, 3, 64, 64}}}, outputs.values);
  ASSERT_TRUE(recognised.has_value());
  EXPECT_EQ(recognised->family, Family::yolox);
  expect_the_dog(*recognised, outputs);
  const auto wrong = detect(*recognised, made({1, 50, 8}, std::vector<float>(400)).values,
                            made({1, 50, 8}, std::vector<float>(400)).tensors, {}, kWhole);
  ASSERT_FALSE(wrong.ok());
  EXPECT_THAT(wrong.error().message, HasSubstr("do not match the grids of strides 8, 16, 32, 64"));
}

// Two grids, 8 x 8 and 4 x 4, two anchors each; the box is the second anchor's of cell (2, 1) of
// the coarser one.
Made grids(bool is_v2, bool channels_last) {
  Made all;
  for (const std::int64_t side : {4, 8}) {
    const std::int64_t plane = side * side;
    std::vector<float> data(static_cast<std::size_t>(16 * plane), -20);
    if (side == 4) {
      const double sum = 1 / kClass - 1;  // of the other two, as exp(x) beside exp(0)
      const float other = static_cast<float>(std::log(sum / 2));
      const std::vector<float> dog{0,
                                   0,
                                   0,
                                   0,
                                   logit(kObjectness),
                                   is_v2 ? other : -20,
                                   is_v2 ? 0 : logit(kClass),
                                   is_v2 ? other : -20};
      const std::int64_t cell = 1 * side + 2;
      for (std::int64_t c = 0; c < 8; ++c) {
        const std::int64_t channel = 8 + c;
        const std::int64_t at = channels_last ? cell * 16 + channel : channel * plane + cell;
        data[static_cast<std::size_t>(at)] = dog[static_cast<std::size_t>(c)];
      }
    }
    const cnn::Shape shape =
        channels_last ? cnn::Shape{1, side, side, 16} : cnn::Shape{1, 16, side, side};
    const Made one = made(shape, data, "grid" + std::to_string(side));
    all.values.push_back(one.values[0]);
    all.tensors.push_back(one.tensors[0]);
  }
  return all;
}

TEST(Detector, ReadsGridsOfAnchors) {
  Detector v3;
  v3.family = Family::yolov3;
  v3.anchors = {{1, 1}, {2, 2}, {3, 3}, {16, 8}};
  expect_the_dog(v3, grids(false, false));
  expect_the_dog(v3, grids(false, true));
  Detector v2;
  v2.family = Family::yolov2;
  v2.anchors = {{1, 1}, {2, 2}, {3, 3}, {1, 0.5F}};  // in cells
  expect_the_dog(v2, grids(true, false));
}

TEST(Detector, KnowsDarknetsAnchors) {
  const std::vector<cnn::Value> inputs{{"images", cnn::DType::f32, {1, 3, 416, 416}}};
  const auto grid = [](std::int64_t channels, std::int64_t side) {
    return cnn::Value{"g" + std::to_string(side), cnn::DType::f32, {1, channels, side, side}};
  };
  const auto v3 = recognise(inputs, {grid(255, 13), grid(255, 26), grid(255, 52)});
  ASSERT_TRUE(v3.has_value());
  EXPECT_EQ(v3->family, Family::yolov3);
  EXPECT_EQ(v3->anchors.size(), 9U);
  const auto tiny = recognise(inputs, {grid(255, 13), grid(255, 26)});
  ASSERT_TRUE(tiny.has_value());
  EXPECT_EQ(tiny->anchors.size(), 6U);
  const auto v2 = recognise(inputs, {grid(125, 13)});
  ASSERT_TRUE(v2.has_value());
  EXPECT_EQ(v2->family, Family::yolov2);
  EXPECT_EQ(classes_of(*v2, {grid(125, 13)}).value(), 20);
}

TEST(Detector, ReadsBoxesBesideScores) {
  Made outputs = made({1, 2, 4}, {0, 0, 0, 0, 0.5F, 20.0F / 64, 0.75F, 28.0F / 64}, "boxes");
  // Class 0 is the background, so the dog is 1 of "background, dog, cat".
  const Made scores = made({1, 2, 3}, {1, 0, 0, 0.1F, kObjectness * kClass, 0.18F}, "scores");
  outputs.values.push_back(scores.values[0]);
  outputs.tensors.push_back(scores.tensors[0]);
  const auto recognised = recognise({{"images", cnn::DType::f32, {1, 3, 64, 64}}}, outputs.values);
  ASSERT_TRUE(recognised.has_value());
  EXPECT_EQ(recognised->family, Family::ssd);
  expect_the_dog(*recognised, outputs);
}

TEST(Detector, ReadsWhatTheModelHasFinished) {
  const std::vector<cnn::Value> inputs{{"images", cnn::DType::f32, {1, 3, 64, 64}}};
  std::vector<float> rows(300 * 6, 0);
  const std::vector<float> dog{32, 20, 48, 28, kObjectness * kClass, 1};
  std::copy(dog.begin(), dog.end(), rows.begin() + 12);
  const Made one = made({1, 300, 6}, rows);
  const auto recognised = recognise(inputs, one.values);
  ASSERT_TRUE(recognised.has_value());
  EXPECT_EQ(recognised->family, Family::finished);
  expect_the_dog(*recognised, one);

  constexpr auto kScore = static_cast<float>(kObjectness * kClass);
  Made numbered = made({1, 7}, {0, 32, 20, 48, 28, 1, kScore});
  EXPECT_FALSE(recognise(inputs, numbered.values).has_value()) << "seven classes, perhaps";
  numbered.values[0].measured = true;
  const auto by_suppression = recognise(inputs, numbered.values);
  ASSERT_TRUE(by_suppression.has_value());
  expect_the_dog(*by_suppression, numbered);
  expect_the_dog(*by_suppression,
                 made({1, 7}, {0, 1, kScore, 32, 20, 48, 28}, "batchno_classid_score_x1y1x2y2"));

  Made several =
      made({1, 2, 4}, {20.0F / 64, 0.5F, 28.0F / 64, 0.75F, 0, 0, 0, 0}, "detection_boxes");
  for (const Made& more : {made({1, 2}, {1, 0}, "detection_classes"),
                           made({1, 2}, {kObjectness * kClass, 0}, "detection_scores"),
                           made({1}, {1}, "num_detections")}) {
    several.values.push_back(more.values[0]);
    several.tensors.push_back(more.tensors[0]);
  }
  const auto tensorflow = recognise(inputs, several.values);
  ASSERT_TRUE(tensorflow.has_value());
  expect_the_dog(*tensorflow, several);
}

TEST(Detector, TakesNothingElseForOne) {
  const std::vector<cnn::Value> inputs{{"images", cnn::DType::f32, {1, 3, 224, 224}}};
  for (const cnn::Shape& shape :
       {cnn::Shape{1, 1000}, {1, 1000, 1, 1}, {1, 21, 224, 224}, {1, 64, 7, 7}, {1, 197, 768}}) {
    EXPECT_FALSE(recognise(inputs, {{"output", cnn::DType::f32, shape}}).has_value())
        << cnn::to_string(shape);
  }
}

// Rows of yolov5 on an input of 64 x 64.
std::vector<Detection> found_in(const std::vector<std::vector<float>>& boxes, Detector detector,
                                const image::Placement& placement = kWhole) {
  detector.family = Family::yolov5;
  std::vector<float> rows;
  for (const auto& box : boxes) rows.insert(rows.end(), box.begin(), box.end());
  const Made outputs = made({1, static_cast<std::int64_t>(boxes.size()), 8}, rows);
  return detect(detector, outputs.values, outputs.tensors, kLabels, placement).value();
}

TEST(Detector, KeepsTheBestOfBoxesThatOverlapWithinAClass) {
  const std::vector<std::vector<float>> boxes{{20, 20, 10, 10, 1, 0, 0.8F, 0},
                                              {21, 20, 10, 10, 1, 0, 0.9F, 0},
                                              {21, 20, 10, 10, 1, 0, 0, 0.7F},
                                              {50, 50, 10, 10, 1, 0, 0.6F, 0}};
  const auto found = found_in(boxes, {});
  ASSERT_EQ(found.size(), 3U);
  EXPECT_NEAR(found[0].score, 0.9, 1e-6);
  EXPECT_EQ(found[1].id, 2) << "of another class";
  EXPECT_NEAR(found[2].box.x1, 45, 1e-6);
  Detector only_cats;
  only_cats.classes = {"cat"};
  EXPECT_EQ(found_in(boxes, only_cats).size(), 1U);
}

TEST(Detector, PutsBoxesOnThePictureAsItWasSent) {
  // 128 x 64, letterboxed into 64 x 64: half as large, 16 pixels of padding above.
  const image::Placement wide{128, 64, 0, 16, 2, 2, 64, 64};
  const auto found = found_in({{32, 32, 20, 10, 1, 0, 0.9F, 0},
                               {32, 16, 80, 8, 1, 0.9F, 0, 0},
                               {32, 5, 10, 4, 1, 0, 0, 0.9F}},
                              {}, wide);
  ASSERT_EQ(found.size(), 2U) << "one lies on the padding";
  EXPECT_NEAR(found[0].box.x1, 44, 1e-6);
  EXPECT_NEAR(found[0].box.y1, 22, 1e-6);
  EXPECT_NEAR(found[0].box.x2, 84, 1e-6);
  EXPECT_NEAR(found[0].box.y2, 42, 1e-6);
  EXPECT_EQ(found[1].box.x1, 0) << "clipped";
  EXPECT_EQ(found[1].box.x2, 128);
  EXPECT_EQ(found[1].box.y1, 0);
}

TEST(Detector, FailsIfAScoreOrACandidatesBoxIsNoNumber) {
  const float nan = std::nanf("");
  Detector detector;
  detector.family = Family::yolov5;
  for (const std::vector<float>& row : {std::vector<float>{nan, 20, 10, 10, 1, 0, 0.8F, 0},
                                        {20, 20, HUGE_VALF, 10, 1, 0, 0.8F, 0},
                                        {20, 20, 10, 10, nan, 0, 0.8F, 0},
                                        {20, 20, 10, 10, 1, nan, nan, nan}}) {
    const Made outputs = made({1, 1, 8}, row);
    const auto found = detect(detector, outputs.values, outputs.tensors, kLabels, kWhole);
    ASSERT_FALSE(found);
    EXPECT_EQ(found.error().cause, Error::Cause::not_finite);
  }
  EXPECT_TRUE(
      found_in({{20, 20, -10, 10, 1, 0, 0.8F, 0}, {nan, 20, 10, 10, 0, 0, 0, 0}}, {}).empty());
}

TEST(DetectorYaml, IsReadAndWritten) {
  const std::vector<cnn::Value> outputs{{"a", cnn::DType::f32, {1, 16, 8, 8}},
                                        {"b", cnn::DType::f32, {1, 16, 4, 4}}};
  const auto said = parse_detector(
      "resize: letterbox\ndetector: YOLOv3\nscore: 0.5\niou: 1/2\n"
      "anchors: [[1, 2], [3, 4]]\nclasses: [dog, 2]\n",
      outputs);
  ASSERT_TRUE(said.ok()) << said.error().message;
  ASSERT_TRUE(said->detector.has_value());
  EXPECT_EQ(said->detector->family, Family::yolov3);
  EXPECT_EQ(said->detector->iou, 0.5F);
  EXPECT_EQ(said->detector->anchors.size(), 2U);
  const std::string yaml = to_yaml(*said->detector);
  const auto again = parse_detector(yaml, {});
  ASSERT_TRUE(again.ok()) << again.error().message;
  EXPECT_EQ(to_yaml(*again->detector), yaml);
}

TEST(DetectorYaml, SaysWhatIsWrong) {
  const auto problem = [](const char* yaml) {
    const auto said = parse_detector(yaml, {});
    return said.ok() ? "none" : said.error().message;
  };
  EXPECT_THAT(problem("detector: yolo9000"), HasSubstr("line 1: detector must be none, yolov2"));
  EXPECT_THAT(problem("detector: yolox\nscore: 30"), HasSubstr("line 2: score must be a number"));
  EXPECT_THAT(problem("detector: yolov3\nanchors: [1, 2, 3]"), HasSubstr("pairs of width"));
  EXPECT_THAT(problem("score: 0.3"), HasSubstr("needs the key detector"));
  EXPECT_TRUE(parse_detector("detector: none", {})->none);
  EXPECT_FALSE(parse_detector("size: 3", {})->detector.has_value());
}

}  // namespace
}  // namespace hyps::answer
