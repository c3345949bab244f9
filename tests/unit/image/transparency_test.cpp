// Transparent pixels are laid on white. heic_test.cpp has the test for HEIC.
#include <gmock/gmock.h>
#include <webp/encode.h>

#include "common/vision/image/recompress.hpp"
#include "tests/unit/image/format_files.hpp"
#include "tests/unit/image/pictures.hpp"

namespace hyps::image {
namespace {

using testing::bytes_of;
using ::testing::ElementsAre;
using testing::pixels_in;
using testing::png_of_samples;
using testing::reds_of;
using testing::tiff_row;

// A transparent pixel, one that is a fifth opaque, and an opaque one.
const std::vector<std::uint8_t> kRgba{0, 0, 0, 0, 50, 100, 150, 51, 1, 2, 3, 255};
const std::vector<std::uint8_t> kOnWhite{255, 255, 255, 214, 224, 234, 1, 2, 3};

std::vector<std::uint16_t> widened(const std::vector<std::uint8_t>& samples, int bits) {
  std::vector<std::uint16_t> wide(samples.begin(), samples.end());
  for (std::uint16_t& sample : wide) sample *= bits == 16 ? 257 : 1;
  return wide;
}

std::string webp_with_alpha(const std::vector<std::uint8_t>& rgba, int width, bool is_lossless) {
  const int height = static_cast<int>(rgba.size()) / 4 / width;
  std::uint8_t* data = nullptr;
  const std::size_t size =
      is_lossless ? WebPEncodeLosslessRGBA(rgba.data(), width, height, 4 * width, &data)
                  : WebPEncodeRGBA(rgba.data(), width, height, 4 * width, 95, &data);
  std::string file(data, data + size);
  WebPFree(data);
  return file;
}

// One row, in which each pixel is 0xAARRGGBB.
std::string bmp_with_alpha(const std::vector<std::uint32_t>& pixels, bool has_masks) {
  const auto width = static_cast<std::uint32_t>(pixels.size());
  return "BM" +
         bytes_of<std::uint32_t>({0, 0, 70, has_masks ? 56U : 40U, width, 1, 0x200001,
                                  has_masks ? 3U : 0U, 0, 0, 0, 0, 0, 0xFF0000, 0xFF00, 0xFF,
                                  0xFF000000}) +
         bytes_of(pixels);
}

TEST(Transparency, OfAPngIsWhite) {
  for (const int bits : {8, 16}) {
    for (const bool is_interlaced : {false, true}) {
      EXPECT_EQ(pixels_in(png_of_samples(widened(kRgba, bits), 3, 4, bits, is_interlaced)).rgb,
                kOnWhite);
      EXPECT_THAT(reds_of(pixels_in(png_of_samples(widened({0, 0, 50, 51, 9, 255}, bits), 1, 2,
                                                   bits, is_interlaced))),
                  ElementsAre(255, 214, 9));
    }
    const std::string grey = png_of_samples(widened({0, 9}, bits), 2, 1, bits);
    EXPECT_THAT(reds_of(pixels_in(testing::with_chunk(grey, "tRNS", std::string(2, '\0')))),
                ElementsAre(255, 9));
  }
  const std::string palette =
      testing::png_of({3, 1, {0, 0, 0, 1, 1, 1, 2, 2, 2}}, testing::Png::palette);
  EXPECT_THAT(reds_of(pixels_in(testing::with_chunk(palette, "tRNS", {0, 51}))),
              ElementsAre(255, 204, 2));
}

TEST(Transparency, OfAWebpIsWhiteWithAnyMemory) {
  EXPECT_EQ(pixels_in(webp_with_alpha(kRgba, 3, true)).rgb, kOnWhite);
  std::vector<std::uint8_t> tall = testing::noise(12, 300, 1).rgb;
  tall[3] = 0;
  for (const bool is_lossless : {false, true}) {
    const std::string file = webp_with_alpha(tall, 9, is_lossless);
    EXPECT_EQ(pixels_in(file).rgb[0], 255);
    EXPECT_EQ(pixels_in(file, std::int64_t{9} * 300 * (is_lossless ? 10 : 4)).rgb,
              pixels_in(file).rgb);
  }
}

TEST(Transparency, OfATiffIsWhite) {
  EXPECT_EQ(pixels_in(tiff_row(bytes_of(kRgba), 3, {.samples = 4})).rgb, kOnWhite);
  EXPECT_EQ(pixels_in(tiff_row(bytes_of(widened(kRgba, 16)), 3, {.samples = 4, .bits = 16})).rgb,
            kOnWhite);
  EXPECT_EQ(pixels_in(tiff_row(bytes_of(kRgba), 3, {.samples = 4, .alpha = std::nullopt})).rgb,
            kOnWhite);
  const std::string multiplied = bytes_of<std::uint8_t>({0, 0, 0, 0, 10, 20, 30, 51, 1, 2, 3, 255});
  EXPECT_EQ(pixels_in(tiff_row(multiplied, 3, {.samples = 4, .alpha = EXTRASAMPLE_ASSOCALPHA})).rgb,
            kOnWhite);
  EXPECT_THAT(reds_of(pixels_in(
                  tiff_row(bytes_of(kRgba), 3, {.samples = 4, .alpha = EXTRASAMPLE_UNSPECIFIED}))),
              ElementsAre(0, 50, 1));
  EXPECT_THAT(reds_of(pixels_in(tiff_row({0, 0, 50, 51}, 2, {.samples = 2}))),
              ElementsAre(255, 214));
  const auto add_palette = [](TIFF* tiff) {
    const std::vector<std::uint16_t> greys(256, 50 * 257);
    TIFFSetField(tiff, TIFFTAG_COLORMAP, greys.data(), greys.data(), greys.data());
  };
  EXPECT_THAT(reds_of(pixels_in(tiff_row(
                  {0, 0, 1, 51}, 2,
                  {.samples = 2, .photometric = PHOTOMETRIC_PALETTE, .add_tags = add_palette}))),
              ElementsAre(255, 214));
}

TEST(Transparency, OfAGifIsWhite) {
  const Image frame{2, 1, {0, 0, 0, 9, 9, 9}};
  EXPECT_THAT(reds_of(pixels_in(testing::gif_of({frame}, false, /*margin=*/1, /*transparent=*/0))),
              ElementsAre(255, 255, 255, 255, 255, 9));
}

TEST(Transparency, OfAGifMayHaveAnIndexOutsideItsPalette) {
  std::string file = testing::gif_of({{2, 1, {200, 0, 0, 9, 9, 9}}}, false, 0, /*transparent=*/200);
  --file[10];  // This halves the palette.
  file.erase(13 + 3 * 128, std::size_t{3} * 128);
  EXPECT_THAT(reds_of(pixels_in(file)), ElementsAre(255, 9));
  file[file.find("\x21\xf9") + 3] = 0;  // The index is no longer transparent.
  EXPECT_THAT(testing::refusal_of(file), ::testing::HasSubstr("damaged"));
}

TEST(Transparency, OfABmpIsWhiteUnlessItsFourthByteIsUnused) {
  for (const bool has_masks : {false, true}) {
    EXPECT_EQ(pixels_in(bmp_with_alpha({0, 0x33326496, 0xFF010203}, has_masks)).rgb, kOnWhite);
    EXPECT_THAT(reds_of(pixels_in(bmp_with_alpha({0x70000, 0x70000}, has_masks))),
                ElementsAre(7, 7));
  }
  const std::vector<std::uint32_t> screenshot{0x10000, 0x20000, 0xFF030000};
  EXPECT_THAT(reds_of(pixels_in(bmp_with_alpha(screenshot, false))), ElementsAre(1, 2, 3));
  EXPECT_THAT(reds_of(pixels_in(bmp_with_alpha(screenshot, true))), ElementsAre(255, 255, 3));
}

TEST(Transparency, IsWhiteInARecompressedFile) {
  const std::string file = png_of_samples({0, 0, 0, 0}, 1, 4, 8) + std::string(5000, '\0');
  const auto jpeg = recompress(Blob::copy_of(file), 2000, kNoLimit);
  ASSERT_TRUE(jpeg.ok()) << jpeg.error().message;
  EXPECT_THAT(pixels_in(std::string(jpeg->text())).rgb, ElementsAre(255, 255, 255));
}

}  // namespace
}  // namespace hyps::image
