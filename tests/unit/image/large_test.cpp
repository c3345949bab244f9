// Images of very many pixels, and files that must be compressed to be sent.
#include <gmock/gmock.h>

#include "common/vision/image/exif.hpp"
#include "common/vision/image/jpeg_writer.hpp"
#include "common/vision/image/recompress.hpp"
#include "tests/unit/image/pictures.hpp"

namespace hyps::image {
namespace {

using ::testing::HasSubstr;

TEST(LargeImage, IsPreprocessedInAFewMegabytesButNeverHeldWhole) {
  const Size size{9248, 6936};
  JpegWriter writer(size, 1, 50, 4'000'000);
  const std::vector<std::uint8_t> row(3 * size.width, 128);
  for (int y = 0; y < size.height; ++y) writer.add(row.data());
  const Blob file = Blob::of(writer.finish().value());
  const auto prepared = preprocess(file, {}, {"x", cnn::DType::f32, {1, 3, 224, 224}}, 16'000'000);
  ASSERT_TRUE(prepared.ok()) << prepared.error().message;
  EXPECT_EQ(prepared->placement.width, 9248);
  EXPECT_THAT(decode(file).error().message, HasSubstr("at most 64 million"));
}

TEST(LargeImage, BeyondTheLimitIsRefusedByItsHeader) {
  const Blob file = Blob::copy_of("P6 16001 16000 255\n");
  EXPECT_THAT(preprocess(file, {}, {"x", cnn::DType::f32, {1, 3, 8, 8}}).error().message,
              HasSubstr("at most 256 million"));
  EXPECT_THAT(recompress(file, 10, kNoLimit).error().message, HasSubstr("at most 256 million"));
}

TEST(Recompress, DropsTheVideoOfAMotionPhotoAndNothingElse) {
  // The EXIF block holds a thumbnail, which has an end marker of its own.
  const std::string thumbnail = testing::jpeg_of(testing::smooth(8, 8), testing::Jpeg::colour);
  const std::string photo =
      testing::with_exif(testing::jpeg_of(testing::noise(64, 48, 1), testing::Jpeg::progressive),
                         testing::exif_of(6) + thumbnail);
  const Blob file = Blob::of(photo + std::string(5000, 'v'));
  EXPECT_EQ(recompress(file, file.size(), kNoLimit).value(), file);
  EXPECT_EQ(recompress(file, file.size() - 1, kNoLimit)->text(), photo);
}

TEST(Recompress, KeepsTheSizeAndTheOrientation) {
  const Image image = testing::smooth(301, 200);
  const Blob file = Blob::of(
      testing::with_exif(testing::png_of(image, testing::Png::rgb16), testing::exif_of(6)) +
      std::string(50'000, '\0'));
  const Blob best = recompress(file, 50'000, kNoLimit).value();
  const Blob smaller = recompress(file, best.size() - 1, kNoLimit).value();
  EXPECT_LT(smaller.size(), best.size());
  for (const Blob& jpeg : {best, smaller}) {
    EXPECT_EQ(orientation_in(jpeg), 6);
    EXPECT_LE(testing::largest_difference(decode(jpeg).value(), image), 12);
  }
}

TEST(Recompress, RefusesWhatIsDamagedOrCannotFit) {
  const std::string ppm = testing::ppm_of(testing::noise(200, 200, 2));
  EXPECT_THAT(recompress(Blob::copy_of(ppm), 700, kNoLimit).error().message,
              HasSubstr("cannot be compressed"));
  const std::string jpeg = testing::jpeg_of(testing::noise(200, 200, 2), testing::Jpeg::colour);
  const Blob cut = Blob::of(jpeg.substr(0, jpeg.size() - 100));
  EXPECT_THAT(recompress(cut, jpeg.size() / 2, kNoLimit).error().message,
              HasSubstr("cannot be decoded"));
}

}  // namespace
}  // namespace hyps::image
