// The texts are those that release 0.7.0 stores.
#include "common/vision/answer/outdated.hpp"

#include <gmock/gmock.h>

#include <string>

namespace hyps::answer {
namespace {

using ::testing::AllOf;
using ::testing::HasSubstr;
using ::testing::Not;

const std::string kStoredValues =
    "channels: rgb\nscale: 0.003921569\nmean: [0.485, 0.456, 0.406]\n"
    "deviation: [0.229, 0.224, 0.225]\nlayout: nchw\norientation: exif\n";
const std::string kStoredCrop = "resize: shorter_side\ncenter_crop: true\n" + kStoredValues;
const std::string kStoredYolox =
    "resize: letterbox\nsize: 0\ncenter_crop: false\nchannels: bgr\nscale: 1\nmean: [0]\n"
    "deviation: [1]\nlayout: nchw\npad: [114]\nplace: corner\norientation: exif\nrounding: down\n"
    "jpeg: scaled\ndetector: yolox\nscore: 0.3\niou: 0.45\nbox: centre\nunit: pixels\n";
const std::string kAllGuessed =
    "these settings are a guess: resize, channels, scale, mean, deviation. Set them in m.yaml";

std::string advice_for(const std::string& reading, const std::string& guesses = "") {
  return redeployment_advice("net", reading, guesses, /*is_fast=*/false);
}

TEST(Outdated, AGuessIsNamedUnlessTheUserStatedAKey) {
  EXPECT_THAT(advice_for(kStoredCrop, kAllGuessed), AllOf(HasSubstr("net"), HasSubstr("a guess")));
  EXPECT_EQ(advice_for(kStoredCrop), "");
  EXPECT_EQ(advice_for(kStoredCrop, "these settings are a guess: channels, scale, mean, deviation"),
            "");
}

TEST(Outdated, AFamilysValuesWereNoGuessButItsFilterWasWrong) {
  EXPECT_THAT(advice_for(kStoredYolox, kAllGuessed),
              AllOf(HasSubstr("OpenCV"), HasSubstr("reduced size"), Not(HasSubstr("guess"))));
  EXPECT_THAT(redeployment_advice("net", kStoredYolox, "", /*is_fast=*/true),
              AllOf(HasSubstr("OpenCV"), Not(HasSubstr("reduced size"))));
}

TEST(Outdated, StretchesAndALibrarysCropAreNamed) {
  EXPECT_THAT(advice_for("resize: stretch\nsize: 0\ncenter_crop: false\n" + kStoredValues +
                         "detector: detr\nscore: 0.3\niou: 1\nbox: centre\nunit: fractions\n"),
              AllOf(HasSubstr("proportions"), Not(HasSubstr("OpenCV"))));
  EXPECT_THAT(advice_for("resize: stretch\ncenter_crop: true\n" + kStoredValues),
              HasSubstr("crops away"));
  EXPECT_EQ(advice_for("resize: stretch\nsize: 0\ncenter_crop: true\n" + kStoredValues), "");
  EXPECT_THAT(advice_for(kStoredCrop + "size: 80\nrounding: down\n"), HasSubstr("bilinearly"));
}

TEST(Outdated, AModelOfThisReleaseIsNeverNamed) {
  EXPECT_EQ(advice_for(kStoredYolox + "filter: bilinear\n", kAllGuessed), "");
  EXPECT_EQ(advice_for(""), "");
}

}  // namespace
}  // namespace hyps::answer
