#include "services/worker/accelerators/examiner.hpp"

#include <gmock/gmock.h>

namespace hyps::accelerators {
namespace {

using protocol::AcceleratorState;
using testing::HasSubstr;

ImageResult boxes(std::vector<Detection> detections) {
  ImageResult result;
  result.kind = ImageResult::Kind::boxes;
  result.detections = std::move(detections);
  return result;
}

ImageResult car(double score = 0.8, int id = 2) {
  return boxes({{id, score, {10, 10, 50, 30}, "car"}});
}

class Examination : public testing::Test {
 protected:
  void show(ImageResult expected, bool is_known = false) {
    examiner_.take(std::make_shared<Sample>(
        Sample{{.name = "coral", .image = {}, .is_known = is_known}, std::move(expected)}));
  }
  // The server gives one of these for each of its three formats.
  void run(const std::vector<Result<ImageResult>>& by_format) {
    const auto test = examiner_.next_test(now_);
    if (!test) return;
    Examiner::Outcomes outcomes;
    outcomes.reserve(test->formats.size());
    for (const std::size_t format : test->formats) outcomes.push_back(by_format[format]);
    examiner_.conclude(*test, outcomes, now_);
  }
  void pass(int seconds, const ImageResult& found) {
    for (int i = 0; i < seconds; ++i) {
      now_ += std::chrono::seconds(1);
      run({boxes({}), found, found});
    }
  }

  Examiner examiner_{3, answer::kConfidentScore, nullptr};
  Milliseconds now_{1'000'000};
};

TEST_F(Examination, AnImageWithoutClearObjectsProvesNothing) {
  show(boxes({}));
  show(car(0.4));
  pass(10, boxes({}));
  EXPECT_EQ(examiner_.state(), AcceleratorState::trial);
  show(car());
  pass(1, car());
  EXPECT_EQ(examiner_.state(), AcceleratorState::serving);
}

TEST_F(Examination, LaterSamplesCorrectTheColourOrder) {
  show(car());
  run({invalid("wrong shape"), car(0.79), car(0.75)});
  EXPECT_EQ(examiner_.format(), 1U);
  for (int i = 0; i < 3; ++i) {
    show(car());
    run({invalid("wrong shape"), car(0.72), car(0.79)});
  }
  EXPECT_EQ(examiner_.format(), 2U);
}

TEST_F(Examination, NamesTheClosestFailure) {
  show(car(), true);
  run({invalid("wrong shape"), boxes({}), car(0.8, 3)});
  EXPECT_THAT(examiner_.problem(), HasSubstr("class 2 (car) as class 3"));
  show(car(0.8, 0));  // It may be right about people, but the operator's image decides.
  pass(20, car(0.8, 0));
  EXPECT_EQ(examiner_.state(), AcceleratorState::set_aside);
}

TEST_F(Examination, ZerosAreFoundAndForgiven) {
  show(car());
  pass(1, car());
  pass(5, boxes({}));
  EXPECT_THAT(examiner_.problem(), HasSubstr("empty results"));
  pass(600, boxes({}));
  pass(8, car());
  EXPECT_EQ(examiner_.state(), AcceleratorState::serving);
}

TEST_F(Examination, MostSamplesMustDisagree) {
  show(car());
  pass(1, car());
  const auto sample = [this](const ImageResult& found) {
    show(car());
    run({found, found, found});
    return examiner_.state();
  };
  for (int i = 0; i < 4; ++i) EXPECT_EQ(sample(boxes({})), AcceleratorState::serving);
  EXPECT_EQ(sample(boxes({})), AcceleratorState::set_aside);
  for (int i = 0; i < 3; ++i) EXPECT_EQ(sample(car()), AcceleratorState::set_aside);
  EXPECT_EQ(sample(car()), AcceleratorState::serving);
}

TEST(Agreement, AllowsForQuantisationAndACutReply) {
  const auto agrees = [](const ImageResult& a, const ImageResult& b) {
    return answer::compare_builds(a, b).difference.empty();
  };
  EXPECT_TRUE(agrees(car(0.62), car(0.45)));
  EXPECT_TRUE(agrees(car(0.5), boxes({})));
  EXPECT_FALSE(agrees(boxes({}), car()));
  EXPECT_FALSE(agrees(car(0.95), car(0.4)));
  ImageResult crowd = car(0.9);
  crowd.detections.push_back({0, 0.7, {60, 10, 70, 40}});
  ImageResult cut = car(0.9);
  EXPECT_FALSE(agrees(crowd, cut));
  cut.possibly_cut = true;
  EXPECT_TRUE(agrees(crowd, cut));
}

TEST(Agreement, ComparesClassesEmbeddingsAndTexts) {
  ImageResult a;
  a.kind = ImageResult::Kind::classes;
  ImageResult b = a;
  a.detections = {{1, 0.5}, {2, 0.4}, {3, 0.1}};
  b.detections = {{2, 0.5}, {1, 0.4}, {3, 0.1}};
  EXPECT_EQ(answer::compare_builds(a, b).difference, "");
  b.detections = {{2, 0.5}, {3, 0.4}, {4, 0.1}};
  EXPECT_THAT(answer::compare_builds(a, b).difference, HasSubstr("shifted"));
  a.detections = b.detections = {};
  a.embedding = {1, 0};
  b.embedding = {0.96, 0.28};
  EXPECT_EQ(answer::compare_builds(a, b).difference, "");
  b.embedding = {0.6, 0.8};
  EXPECT_NE(answer::compare_builds(a, b).difference, "");
  a.embedding = b.embedding = {};
  a.text = "AB 123";
  EXPECT_NE(answer::compare_builds(a, b).difference, "");
}

}  // namespace
}  // namespace hyps::accelerators
