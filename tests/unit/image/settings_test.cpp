#include <gmock/gmock.h>

#include "common/vision/image/image.hpp"

namespace hyps::image {
namespace {

using ::testing::AllOf;
using ::testing::AnyOf;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::Not;

std::string problem(const std::string& yaml) {
  const auto parsed = parse_preprocess(yaml);
  return parsed.ok() ? "none" : parsed.error().message;
}

TEST(PreprocessYaml, OfNothingIsTheDefault) {
  for (const char* yaml : {"", "# only a comment\n", "{}"}) {
    const auto parsed = parse_preprocess(yaml);
    ASSERT_TRUE(parsed.ok()) << parsed.error().message;
    EXPECT_EQ(to_yaml(*parsed), to_yaml(Preprocess{}));
  }
}

TEST(PreprocessYaml, ReadsEveryKey) {
  const auto parsed = parse_preprocess(
      "resize: stretch\nsize: 128\ncenter_crop: false\nchannels: bgr\nscale: 1/128\n"
      "mean: [1, 2.5, 3]\ndeviation: 0.5\nlayout: nhwc\n");
  ASSERT_TRUE(parsed.ok()) << parsed.error().message;
  EXPECT_EQ(parsed->resize, Preprocess::Resize::stretch);
  EXPECT_EQ(parsed->size, 128);
  EXPECT_FALSE(parsed->center_crop);
  EXPECT_TRUE(parsed->bgr);
  EXPECT_FALSE(parsed->gray);
  EXPECT_EQ(parsed->scale, 1.0F / 128);
  EXPECT_THAT(parsed->mean, ElementsAre(1, 2.5F, 3));
  EXPECT_THAT(parsed->deviation, ElementsAre(0.5F));
  EXPECT_TRUE(parsed->channels_last);
}

TEST(PreprocessYaml, ComesBackTheSameFromItsOwnText) {
  Preprocess settings;
  settings.resize = Preprocess::Resize::none;
  settings.size = 0;
  settings.center_crop = false;
  settings.gray = true;
  settings.scale = 0.1F;
  settings.mean = {1.0F / 3};
  settings.deviation = {1e-7F};
  for (const Preprocess& each : {Preprocess{}, settings}) {
    const auto parsed = parse_preprocess(to_yaml(each));
    ASSERT_TRUE(parsed.ok()) << parsed.error().message;
    EXPECT_EQ(to_yaml(*parsed), to_yaml(each));
    EXPECT_EQ(parsed->scale, each.scale);
    EXPECT_EQ(parsed->mean, each.mean);
    EXPECT_EQ(parsed->deviation, each.deviation);
  }
}

TEST(PreprocessYaml, SaysHowALetterboxIsPadded) {
  const char* yaml = "resize: letterbox\npad: [1, 2, 3]\nplace: corner\n";
  const auto parsed = parse_preprocess(yaml);
  ASSERT_TRUE(parsed.ok()) << parsed.error().message;
  EXPECT_EQ(parsed->resize, Preprocess::Resize::letterbox);
  EXPECT_THAT(parsed->pad, ElementsAre(1, 2, 3));
  EXPECT_TRUE(parsed->in_corner);
  EXPECT_EQ(to_yaml(*parse_preprocess(to_yaml(*parsed))), to_yaml(*parsed));
  EXPECT_THAT(parse_preprocess("pad: 256\n").error().message, HasSubstr("0 to 255"));
  EXPECT_THAT(parse_preprocess("pad: [1, 2]\n").error().message, HasSubstr("1 or 3 numbers"));
}

// Workers of 0.1.0 know no other keys.
TEST(PreprocessYaml, SaysNothingNewWhereNothingNewIsMeant) {
  EXPECT_THAT(to_yaml(Preprocess{}), Not(AnyOf(HasSubstr("pad"), HasSubstr("place"),
                                               HasSubstr("orientation"), HasSubstr("rounding"))));
}

TEST(PreprocessYaml, SaysHowPicturesAreTurnedAndSidesRounded) {
  using Rounding = Preprocess::Rounding;
  const auto read = [](const std::string& yaml) {
    const auto parsed = parse_preprocess(yaml);
    EXPECT_TRUE(parsed.ok()) << parsed.error().message;
    EXPECT_EQ(to_yaml(*parse_preprocess(to_yaml(*parsed))), to_yaml(*parsed));
    return *parsed;
  };
  EXPECT_FALSE(read("").upright) << "as bundles of before mean it";
  EXPECT_TRUE(read("orientation: exif\n").upright);
  EXPECT_FALSE(read("orientation: ignore\n").upright);
  Preprocess usual;
  usual.upright = true;
  EXPECT_TRUE(parse_preprocess("size: 0\n", usual)->upright);
  EXPECT_FALSE(parse_preprocess("orientation: ignore\n", usual)->upright);
  EXPECT_EQ(read("").rounding, Rounding::nearest);
  EXPECT_EQ(read("rounding: down\n").rounding, Rounding::down);
  EXPECT_EQ(read("rounding: torchvision\n").rounding, Rounding::torchvision);
  EXPECT_THAT(problem("orientation: 6\n"), HasSubstr("orientation must be exif, ignore, not '6'"));
  EXPECT_THAT(problem("rounding: up\n"), HasSubstr("nearest, down, torchvision"));
}

TEST(PreprocessYaml, NeedsNoMeansForGray) {
  const auto parsed = parse_preprocess("channels: gray\n");
  ASSERT_TRUE(parsed.ok()) << parsed.error().message;
  EXPECT_THAT(parsed->mean, ElementsAre(0));
  EXPECT_THAT(parsed->deviation, ElementsAre(1));
}

TEST(PreprocessYaml, TheInputsShapeSaysWhatTheTextDoesNot) {
  const auto usual = [](cnn::Shape shape) {
    return usual_preprocess({{"data", cnn::DType::f32, std::move(shape)}});
  };
  EXPECT_EQ(to_yaml(usual({1, 3, 224, 224})), to_yaml(Preprocess{}));
  EXPECT_EQ(to_yaml(usual({1, 1000})), to_yaml(Preprocess{}));
  const Preprocess digits = usual({1, 1, 28, 28});
  EXPECT_TRUE(digits.gray && !digits.channels_last);
  EXPECT_THAT(digits.mean, ElementsAre(0));
  EXPECT_TRUE(usual({1, 224, 224, 3}).channels_last);
  EXPECT_FALSE(usual({1, 224, 224, 3}).gray);
  EXPECT_TRUE(usual({-1, -1, -1, 1}).channels_last);
  EXPECT_TRUE(usual({-1, -1, -1, 1}).gray);
  const auto scaled = parse_preprocess("scale: 1\n", digits);
  ASSERT_TRUE(scaled.ok()) << scaled.error().message;
  EXPECT_TRUE(scaled->gray);
  EXPECT_THAT(scaled->deviation, ElementsAre(1));
  EXPECT_EQ(parse_preprocess("channels: rgb\n", digits)->mean, Preprocess{}.mean);
}

TEST(PreprocessYaml, NamesTheLineAndTheKeyOfWhatIsWrong) {
  EXPECT_THAT(problem("size: 1\nresise: none\n"),
              AllOf(HasSubstr("line 2"), HasSubstr("'resise'"), HasSubstr("center_crop")));
  EXPECT_THAT(problem("resize: big\n"),
              AllOf(HasSubstr("line 1"),
                    HasSubstr("resize must be shorter_side, stretch, none, letterbox, not 'big'")));
  EXPECT_THAT(problem("\n\nsize: -3\n"), AllOf(HasSubstr("line 3"), HasSubstr("'-3'")));
  EXPECT_THAT(problem("size: 100000\n"), HasSubstr("8192"));
  EXPECT_THAT(problem("scale: 1/0\n"), HasSubstr("scale"));
  EXPECT_THAT(problem("scale: fast\n"), HasSubstr("'fast'"));
  EXPECT_THAT(problem("scale: nan\n"), HasSubstr("'nan'"));
  EXPECT_THAT(problem("mean: [1, 2, 3, 4]\n"), HasSubstr("mean"));
  EXPECT_THAT(problem("mean: [1, 2]\n"), HasSubstr("1 or 3 numbers, not 2"));
  EXPECT_THAT(problem("channels: gray\nmean: [1, 2, 3]\n"), HasSubstr("1 or 1 numbers, not 3"));
  EXPECT_THAT(problem("deviation: [1, 0, 1]\n"), HasSubstr("none of them 0"));
  EXPECT_THAT(problem("center_crop: 1\n"), HasSubstr("true, false"));
  EXPECT_THAT(problem("- a\n- b\n"), HasSubstr("key: value"));
  EXPECT_THAT(problem("size: [1\n"), HasSubstr("line"));
  EXPECT_THAT(problem(std::string(70'000, ' ')), HasSubstr("right file"));
}

TEST(PreprocessYaml, SurvivesDeepNestingAndBinary) {
  EXPECT_NE(problem(std::string(60'000, '[')), "none");
  EXPECT_NE(problem(std::string(60'000, '{')), "none");
  EXPECT_NE(problem(std::string("\x00\xff\xfe\x01", 4)), "none");
}

}  // namespace
}  // namespace hyps::image
