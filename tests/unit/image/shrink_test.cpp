#include "common/vision/image/shrink.hpp"

#include <gtest/gtest.h>

#include "tests/unit/image/pictures.hpp"

namespace hyps::image {
namespace {

using testing::exif_of;
using testing::largest_difference;
using testing::Png;
using testing::png_of;
using testing::smooth;
using testing::with_exif;

Image shrunk(const std::string& file) {
  const auto jpeg = shrink(Blob::copy_of(file), 320, kNoLimit);
  EXPECT_TRUE(jpeg.ok()) << jpeg.error().message;
  const auto image = decode(Blob::copy_of(jpeg.ok() ? *jpeg : ""));
  EXPECT_TRUE(image.ok()) << image.error().message;
  return image.ok() ? *image : Image{};
}

TEST(Shrink, KeepsTheRatioAndTheColours) {
  for (const auto& [width, height, small_width, small_height] :
       {std::array{640, 480, 320, 240}, std::array{300, 1000, 96, 320},
        std::array{100, 50, 100, 50}, std::array{4000, 1, 320, 1}}) {
    const Image small = shrunk(png_of(smooth(width, height), Png::rgb));
    EXPECT_EQ(small.width, small_width);
    EXPECT_EQ(small.height, small_height);
  }
  const Image original = smooth(200, 100);
  EXPECT_LE(largest_difference(shrunk(png_of(original, Png::rgb)), original), 8);
}

TEST(Shrink, ShowsAPictureUpright) {
  const Image small = shrunk(with_exif(png_of(smooth(640, 480), Png::rgb), exif_of(6)));
  EXPECT_EQ(small.width, 240);
  EXPECT_EQ(small.height, 320);
}

TEST(Shrink, RefusesWhatIsNoImageOrNeedsTooMuchMemory) {
  EXPECT_FALSE(shrink(Blob::copy_of("a tensor"), 320, kNoLimit).ok());
  EXPECT_FALSE(shrink(Blob::of(png_of(smooth(640, 480), Png::rgb)), 320, 100).ok());
}

}  // namespace
}  // namespace hyps::image
