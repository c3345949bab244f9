// Small files as people have them, each of which was once misread or refused. They lie beside the
// trained networks: $HYPS_ASSETS/../cases.
#include <gmock/gmock.h>

#include <algorithm>

#include "tests/support/program.hpp"

namespace hyps::test {
namespace {

using testing::HasSubstr;

struct Sample {
  std::string name;
  std::vector<std::string> words;  // of `hyps`; CASES/ and ASSETS/ are the folders
  int code = 0;
  std::string says;  // output or errors
};

void PrintTo(const Sample& sample, std::ostream* out) { *out << sample.name; }

std::vector<std::string> run(const std::string& model, const std::string& input,
                             const std::vector<std::string>& more = {}) {
  std::vector<std::string> words{"run", model, "--input", input};
  words.insert(words.end(), more.begin(), more.end());
  return words;
}

const std::string kShapes = source("models/shapes.onnx").string();
const std::string kStar = source("models/images/star.jpg").string();
const std::string kSqueezenet = "ASSETS/models/squeezenet1.1.onnx";
const std::vector<std::string> kAsTrained{"--preprocess", "CASES/squeezenet1.1.yaml", "--labels",
                                          "ASSETS/labels/imagenet_synset_words.txt"};

std::vector<Sample> samples() {
  const std::string conv = "CASES/opset18_pytorch291_conv";
  const std::string outside = "CASES/opset20_external/model";
  return {
      {"Opset18",
       {"verify", conv + ".onnx", "--input", conv + ".input.npy", "--expected",
        conv + ".expected.npy"},
       0,
       ""},
      {"Opset20WithWeightsOutside",
       {"verify", outside + ".onnx", "--input", outside + ".input.npy", "--expected",
        outside + ".expected.npy"},
       0,
       ""},
      {"GreyInput",
       run("CASES/grey_1x1x28x28.onnx", "CASES/frame_whole.jpg", {"--preprocess", "0-to-1"}), 0,
       "label"},
      {"DamagedFrame", run(kShapes, "CASES/frame_damaged_in_the_middle.jpg"), 4, "damaged"},
      {"PortraitOnItsSide", run(kSqueezenet, "CASES/portrait-exif6.jpg", kAsTrained), 0, "dogsled"},
      {"Progressive", run(kSqueezenet, "CASES/progressive-12mp.jpg", kAsTrained), 0, "0."},
      {"Webp", run(kSqueezenet, "CASES/photo.webp", kAsTrained), 0, "0."},
      {"OneLabelTooMany", run(kShapes, kStar, {"--labels", "CASES/labels-11-for-10.txt"}), 4,
       "11 names for 10 classes"},
      {"Utf16", run(kShapes, kStar, {"--labels", "CASES/labels-utf16.txt"}), 0,
       "Stern, fünfzackig"},
      {"Windows1252", run(kShapes, kStar, {"--labels", "CASES/labels-cp1252.txt"}), 4,
       "is not UTF-8, but perhaps Windows-1252"},
  };
}

class Samples : public testing::TestWithParam<Sample> {};

TEST_P(Samples, AreReadRight) {
  const std::filesystem::path assets = assets_folder();
  const std::filesystem::path cases = assets.parent_path() / "cases";
  if (assets.empty() || !exists(cases)) GTEST_SKIP() << "HYPS_ASSETS has no folder cases beside it";
  std::vector<std::string> words = GetParam().words;
  for (std::string& word : words) {
    if (word.starts_with("CASES/")) word.replace(0, 5, cases.string());
    if (word.starts_with("ASSETS/")) word.replace(0, 6, assets.string());
  }
  const TemporaryFolder home;
  const Outcome outcome = run_program(hyps_command(home.path(), words), 120'000);
  EXPECT_EQ(outcome.code, GetParam().code) << outcome.errors;
  EXPECT_THAT(outcome.output + outcome.errors, HasSubstr(GetParam().says));
}

INSTANTIATE_TEST_SUITE_P(OfPeople, Samples, testing::ValuesIn(samples()),
                         [](const auto& one) { return one.param.name; });

}  // namespace
}  // namespace hyps::test
