// A trained text reader and re-identification model, on crops of a larger image.
#include <nlohmann/json.hpp>
#include <numeric>

#include "common/base/json.hpp"
#include "common/model/onnx/onnx.hpp"
#include "common/vision/answer/labels.hpp"
#include "common/vision/drawing/font.hpp"
#include "tests/conformance/answer/trained.hpp"

namespace hyps::answer {
namespace {

TEST_F(Trained, ReaderReadsRenderedPlates) {
  onnx::GivenInputs given;
  given.shape = {1, 3, 32, 128};
  // Without antialiasing, which PaddleOCR lacks, it misses the thin hyphen.
  const Status loaded = load(
      onnx::load(assets_ / "crops/en_number_mobile_v2.0_rec_infer.onnx", given),
      "task: text\nfilter: bilinear", parse_labels(std::string(asset("crops/en_dict.txt").text())));
  ASSERT_TRUE(loaded.ok()) << loaded.error().message;
  for (const char* plate : {"AB123", "KXT4477", "7", "HH-ZY998", "Hello world", "5521873964"}) {
    const drawing::TextImage text = drawing::render_text(plate, 40, 1000);
    image::Image image{text.width, text.height, {}};
    for (const std::uint8_t ink : text.coverage) image.rgb.insert(image.rgb.end(), 3, 255 - ink);
    const Blob file = Blob::of(image::to_jpeg(image).value());
    const auto result = parse_json(run(file, {0, 0, text.width, text.height}).value());
    EXPECT_EQ(result.at("text"), plate);
    EXPECT_GT(result.at("score"), 0.8) << plate;
  }
}

TEST_F(Trained, EmbeddingsTellPeopleApart) {
  const Status loaded = load(onnx::load(assets_ / "crops/person-reidentification-retail-0288.onnx"),
                             "task: embed\nchannels: bgr\nscale: 1\nmean: 0\ndeviation: 1");
  ASSERT_TRUE(loaded.ok()) << loaded.error().message;
  const Blob frame = asset("video/mot17-04/000001.jpg");
  const auto similarity = [&](const image::Rect& a, const image::Rect& b) {
    const std::vector<double> first = parse_json(run(frame, a).value()).at("embedding");
    const std::vector<double> second = parse_json(run(frame, b).value()).at("embedding");
    EXPECT_EQ(first.size(), 256U);
    return std::inner_product(first.begin(), first.end(), second.begin(), 0.0);
  };
  const image::Rect person{1363, 569, 103, 241};
  EXPECT_NEAR(similarity(person, person), 1, 1e-5);
  EXPECT_GT(similarity(person, {1358, 563, 110, 250}), 0.9);
  EXPECT_LT(similarity(person, {371, 410, 80, 239}), 0.75);
}

}  // namespace
}  // namespace hyps::answer
