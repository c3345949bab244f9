// Photos of iPhones, as libheif writes them.
#include <gmock/gmock.h>
#include <libheif/heif.h>

#include <algorithm>
#include <memory>
#include <optional>
#include <stdexcept>

#include "common/vision/image/placement.hpp"
#include "common/vision/image/turn.hpp"
#include "tests/unit/image/pictures.hpp"

namespace hyps::image {
namespace {

using testing::exif_of;
using ::testing::HasSubstr;
using testing::largest_difference;
using testing::smooth;

void check(const heif_error& error) {
  if (error.code != heif_error_Ok) throw std::runtime_error(error.message);
}

heif_error append(heif_context* /*context*/, const void* bytes, std::size_t size, void* file) {
  static_cast<std::string*>(file)->append(static_cast<const char*>(bytes), size);
  return {heif_error_Ok, heif_suberror_Unspecified, ""};
}

struct HeicForm {
  int orientation = 1;  // It is stored outside EXIF.
  std::string exif = {};
  int bits = 8;
  std::optional<std::uint8_t> alpha = {};  // REQUIRES: 8 bits.
  int copies = 1;
};

Blob heic_of(const Image& image, const HeicForm& form = {}) {
  const auto& [orientation, exif, bits, alpha, copies] = form;
  heif_image* picture = nullptr;
  check(heif_image_create(image.width, image.height, heif_colorspace_RGB,
                          alpha       ? heif_chroma_interleaved_RGBA
                          : bits == 8 ? heif_chroma_interleaved_RGB
                                      : heif_chroma_interleaved_RRGGBB_BE,
                          &picture));
  const std::unique_ptr<heif_image, decltype(&heif_image_release)> own_picture(picture,
                                                                               &heif_image_release);
  check(heif_image_add_plane(picture, heif_channel_interleaved, image.width, image.height, bits));
  int stride = 0;
  std::uint8_t* row = heif_image_get_plane(picture, heif_channel_interleaved, &stride);
  for (int y = 0; y < image.height; ++y, row += stride) {
    std::uint8_t* next = row;
    for (int i = 0; i < 3 * image.width; ++i) {
      const int sample = image.rgb[3 * y * image.width + i] << (bits - 8);
      if (bits > 8) *next++ = static_cast<std::uint8_t>(sample >> 8);
      *next++ = static_cast<std::uint8_t>(sample);
      if (alpha && i % 3 == 2) *next++ = *alpha;
    }
  }

  const std::unique_ptr<heif_context, decltype(&heif_context_free)> context(heif_context_alloc(),
                                                                            &heif_context_free);
  heif_encoder* encoder = nullptr;
  check(heif_context_get_encoder_for_format(context.get(), heif_compression_HEVC, &encoder));
  const std::unique_ptr<heif_encoder, decltype(&heif_encoder_release)> own_encoder(
      encoder, &heif_encoder_release);
  check(heif_encoder_set_lossy_quality(encoder, 95));
  const std::unique_ptr<heif_encoding_options, decltype(&heif_encoding_options_free)> options(
      heif_encoding_options_alloc(), &heif_encoding_options_free);
  options->image_orientation = static_cast<heif_orientation>(orientation);
  heif_image_handle* handle = nullptr;
  check(heif_context_encode_image(context.get(), picture, encoder, options.get(), &handle));
  const std::unique_ptr<heif_image_handle, decltype(&heif_image_handle_release)> own_handle(
      handle, &heif_image_handle_release);
  for (int i = 1; i < copies; ++i)
    check(heif_context_encode_image(context.get(), picture, encoder, options.get(), nullptr));
  if (!exif.empty()) {
    check(heif_context_add_exif_metadata(context.get(), handle, exif.data(),
                                         static_cast<int>(exif.size())));
  }
  std::string file;
  heif_writer writer{1, append};
  check(heif_context_write(context.get(), &writer, &file));
  return Blob::copy_of(file);
}

Image seen(const Blob& file) {
  const auto image = decode_upright(file);
  EXPECT_TRUE(image.ok()) << image.error().message;
  return image.ok() ? *image : Image{};
}

class Heic : public ::testing::Test {
 protected:
  void SetUp() override {
    if (heif_have_encoder_for_format(heif_compression_HEVC) == 0) {
      GTEST_SKIP() << "libheif has no HEVC encoder here";
    }
  }
};

constexpr int kLittle = 12;  // what compression changes

TEST_F(Heic, DecodesTenBits) {
  const Image original = smooth(64, 80);
  EXPECT_LE(largest_difference(seen(heic_of(original, {.bits = 10})), original), kLittle);
}

TEST_F(Heic, GivesBackItsColours) {
  for (const auto& [width, height] : {std::pair{64, 80}, {101, 77}}) {
    const Image original = smooth(width, height);
    EXPECT_LE(largest_difference(seen(heic_of(original)), original), kLittle) << width;
  }
}

TEST_F(Heic, IsTurnedAsItSaysAndNotAgainAsExifDoes) {
  const Image original = smooth(72, 64);
  for (int orientation = 1; orientation <= 8; ++orientation) {
    const Turn turn = turn_of(orientation);
    const Size size = upright({original.width, original.height}, turn);
    Pixels turned{static_cast<int>(size.width), static_cast<int>(size.height), 3,
                  std::vector<std::uint8_t>(original.rgb.size())};
    for (int y = 0; y < original.height; ++y) {
      put_row(original.rgb.data() + std::ptrdiff_t{3} * y * original.width, y, turn, turned);
    }
    const Image expected{turned.width, turned.height, std::move(turned.data)};
    EXPECT_LE(largest_difference(seen(heic_of(original, {orientation, exif_of(6)})), expected),
              kLittle)
        << orientation;
  }
}

TEST_F(Heic, IsLaidOnWhite) {
  Image expected = smooth(64, 64);
  for (std::uint8_t& value : expected.rgb) value = static_cast<std::uint8_t>(204 + value / 5);
  EXPECT_LE(largest_difference(seen(heic_of(smooth(64, 64), {.alpha = 51})), expected), kLittle);
}

TEST_F(Heic, IsRefusedWithSeveralImages) {
  EXPECT_THAT(decode(heic_of(smooth(64, 64), {.copies = 2})).error().message,
              HasSubstr("HEIC file has 2 images"));
}

TEST_F(Heic, BlamesAnOldLibheifOnlyForAGainMap) {
  std::string file(heic_of(smooth(64, 64), {.exif = exif_of(1)}).text());
  file.replace(file.find("pitm"), 4, "free");  // No version opens it now.
  EXPECT_THAT(decode(Blob::copy_of(file)).error().message, ::testing::Not(HasSubstr("Debian 13")));
  file.replace(file.find("Exif"), 4, "tmap");
  const bool is_old = heif_get_version_number_major() == 1 && heif_get_version_number_minor() < 18;
  EXPECT_EQ(decode(Blob::copy_of(file)).error().message.find("Debian 13") != std::string::npos,
            is_old);
}

TEST_F(Heic, IsRefusedWhenItEndsEarly) {
  const Blob file = heic_of(testing::noise(96, 96, 7));
  ASSERT_TRUE(looks_like_image(file));
  for (const std::size_t part : {20, 50, 90, 99}) {
    const auto image = decode(Blob::copy_of(file.text().substr(0, file.size() * part / 100)));
    ASSERT_FALSE(image.ok()) << part << " %";
    EXPECT_THAT(image.error().message, HasSubstr("the HEIC image cannot be decoded: "));
  }
}

TEST_F(Heic, IsKnownByAnyOfItsBrands) {
  std::string file(heic_of(smooth(64, 64)).text());
  ASSERT_EQ(file.substr(8, 4), "heic");
  file.replace(8, 4, "mif1");
  EXPECT_TRUE(decode(Blob::copy_of(file)).ok());
  const std::string film(
      "\0\0\0\x14"
      "ftypqt  \0\0\0\0qt  ",
      20);
  EXPECT_FALSE(looks_like_image(Blob::copy_of(film))) << "a film in a phone's folder";
}

TEST_F(Heic, SaysHowMuchMemoryItNeeds) {
  const auto image = decode(heic_of(smooth(1000, 500)), 1'000'000);
  ASSERT_FALSE(image.ok());
  EXPECT_THAT(image.error().message, HasSubstr("1000x500 pixels and needs 4.5 MB"));
}

}  // namespace
}  // namespace hyps::image
