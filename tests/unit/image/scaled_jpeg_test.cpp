// The setting `jpeg: scaled`.
#include <gtest/gtest.h>

#include <algorithm>
#include <cstdlib>

#include "tests/unit/image/pictures.hpp"

namespace hyps::image {
namespace {

Prepared letterboxed(const std::string& file, const std::string& jpeg,
                     const cnn::Region& part = {}) {
  const auto settings = parse_preprocess(
      "resize: letterbox\norientation: exif\nscale: 1\nmean: 0\ndeviation: 1\njpeg: " + jpeg);
  const cnn::Value input{"x", cnn::DType::f32, {1, 3, 40, 64}};
  return preprocess(Blob::copy_of(file), settings.value(), input, kNoLimit, part).value();
}

float scaling_error(const std::string& file) {
  const Prepared full = letterboxed(file, "full");
  const Prepared scaled = letterboxed(file, "scaled");
  EXPECT_EQ(to_tensor(scaled.placement).data, to_tensor(full.placement).data);
  float error = 0;
  for (std::size_t i = 0; i < full.tensor.f32().size(); ++i) {
    error = std::max(error, std::abs(full.tensor.f32()[i] - scaled.tensor.f32()[i]));
  }
  return error;
}

TEST(ScaledJpeg, GivesNearlyTheSameInputAndTheSamePlacement) {
  using testing::Jpeg;
  for (const int factor : {2, 4, 8, 16}) {
    const Image picture = testing::smooth(66 * factor, 38 * factor);
    for (const Jpeg kind : {Jpeg::colour, Jpeg::progressive, Jpeg::gray, Jpeg::cmyk}) {
      for (const int orientation : {1, 3, 6}) {
        const float error = scaling_error(
            testing::with_exif(testing::jpeg_of(picture, kind), testing::exif_of(orientation)));
        EXPECT_GT(error, 0) << factor << " " << orientation;
        EXPECT_LE(error, 8) << factor << " " << orientation;
      }
    }
  }
}

TEST(ScaledJpeg, LeavesSmallImagesOddSizesAndOtherFormatsAlone) {
  EXPECT_EQ(scaling_error(testing::jpeg_of(testing::noise(126, 72, 1), testing::Jpeg::colour)), 0);
  EXPECT_EQ(scaling_error(testing::jpeg_of(testing::noise(257, 144, 1), testing::Jpeg::colour)), 0);
  EXPECT_EQ(scaling_error(testing::ppm_of(testing::noise(256, 144, 1))), 0);
}

TEST(ScaledJpeg, ATileGetsTheBitsOfTheWhole) {
  const std::string file = testing::jpeg_of(testing::noise(256, 144, 1), testing::Jpeg::colour);
  const cnn::Region part{{10, 25}, {7, 30}};
  EXPECT_EQ(letterboxed(file, "scaled", part).tensor.data,
            cnn::crop(letterboxed(file, "scaled").tensor, part).data);
}

TEST(ScaledJpeg, IsWrittenOnlyIfItIsSet) {
  EXPECT_EQ(to_yaml(Preprocess()).find("jpeg"), std::string::npos);
  EXPECT_TRUE(parse_preprocess(to_yaml(parse_preprocess("jpeg: scaled").value()))->scales_jpeg);
}

}  // namespace
}  // namespace hyps::image
