// Preprocessing of a rectangle of a file.
#include "common/vision/image/region.hpp"

#include <gmock/gmock.h>
#include <jpeglib.h>

#include <climits>
#include <cmath>
#include <cstdlib>

#include "common/base/random.hpp"
#include "common/vision/image/decoders.hpp"
#include "common/vision/image/kept_images.hpp"
#include "tests/unit/image/pictures.hpp"

namespace hyps::image {
namespace {

const cnn::Value kRegionInput{"x", cnn::DType::f32, {1, 3, 24, 32}};

Preprocess region_settings(const std::string& more = "") {
  return parse_preprocess(
             "resize: letterbox\norientation: exif\nscale: 1\nmean: 0\ndeviation: 1\n" + more)
      .value();
}

Image cut_out(const Image& image, const Rect& region) {
  Image part{region.width, region.height, {}};
  for (int y = region.y; y < region.y + region.height; ++y) {
    const auto row = image.rgb.begin() + 3 * (y * image.width + region.x);
    part.rgb.insert(part.rgb.end(), row, row + 3 * region.width);
  }
  return part;
}

std::vector<Blob> files_of_every_kind(const Image& image, int orientation) {
  using testing::Jpeg;
  using testing::Png;
  std::vector<Blob> files{Blob::of(testing::ppm_of(image))};
  for (const std::string& file :
       {jpeg_of(image, Jpeg::colour), jpeg_of(image, Jpeg::progressive), jpeg_of(image, Jpeg::gray),
        jpeg_of(image, Jpeg::cmyk), png_of(image, Png::rgb), png_of(image, Png::interlaced),
        testing::webp_of(image, true), testing::webp_of(image, false)}) {
    files.push_back(Blob::of(testing::with_exif(file, testing::exif_of(orientation))));
  }
  return files;
}

// An input of the region's size shows every pixel unchanged.
void expect_pixels_of_whole_image(const Blob& file, const Image& seen, const Rect& region,
                                  std::int64_t most_bytes = kNoLimit) {
  const cnn::Value input{"x", cnn::DType::f32, {1, 3, region.height, region.width}};
  const auto made = preprocess_region(file, region, region_settings(), input, most_bytes);
  ASSERT_TRUE(made.ok()) << made.error().message;
  EXPECT_TRUE(made->tensor.data ==
              preprocess(cut_out(seen, region), region_settings(), input)->data)
      << region.width << "x" << region.height << " at " << region.x << "," << region.y;
  EXPECT_EQ(made->placement, placement_in(region.width, region.height, region_settings(), input));
}

TEST(Region, HasThePixelsOfTheWholeImageInEveryFormatAndOrientation) {
  Random random(1);
  const auto below = [&](int n) { return static_cast<int>(random.below(n)); };
  for (int orientation = 1; orientation <= 8; ++orientation) {
    int kind = 0;
    for (const Blob& file : files_of_every_kind(testing::noise(131, 93, 7), orientation)) {
      SCOPED_TRACE(::testing::Message() << "orientation " << orientation << ", kind " << kind++);
      const Image seen = decode_upright(file).value();
      EXPECT_EQ(bounds_of(file, true).value(), (Rect{0, 0, seen.width, seen.height}));
      EXPECT_EQ(bounds_of(file, false).value(), (Rect{0, 0, 131, 93}));
      expect_pixels_of_whole_image(file, seen, {0, 0, 1, 1});
      expect_pixels_of_whole_image(file, seen, {seen.width - 1, seen.height - 1, 1, 1});
      expect_pixels_of_whole_image(file, seen, {32, 32, 32, 32});
      for (int i = 0; i < 20; ++i) {
        const int x = below(seen.width);
        const int y = below(seen.height);
        expect_pixels_of_whole_image(file, seen,
                                     {x, y, 1 + below(seen.width - x), 1 + below(seen.height - y)});
      }
    }
  }
}

TEST(Region, ThatIsTheWholeImageGivesTheBitsOfPreprocess) {
  for (const int orientation : {1, 2, 6, 7}) {
    for (const Blob& file : files_of_every_kind(testing::noise(160, 104, 3), orientation)) {
      for (const char* more : {"", "jpeg: scaled"}) {
        const Preprocess settings = region_settings(more);
        const Prepared whole = preprocess(file, settings, kRegionInput).value();
        const auto made = preprocess_region(file, *bounds_of(file, true), settings, kRegionInput);
        ASSERT_TRUE(made.ok()) << made.error().message;
        EXPECT_TRUE(made->tensor.data == whole.tensor.data);
        EXPECT_EQ(made->placement, whole.placement);
      }
    }
  }
}

TEST(Region, OfAJpegIsScaledOnlyIfItsEdgesStayInPlace) {
  const Blob file = Blob::of(jpeg_of(testing::smooth(701, 503), testing::Jpeg::colour));
  const auto error_in = [&](const Rect& region) {
    const auto full = preprocess_region(file, region, region_settings(), kRegionInput);
    const auto scaled =
        preprocess_region(file, region, region_settings("jpeg: scaled"), kRegionInput);
    EXPECT_EQ(full->placement, scaled->placement);
    float error = 0;
    for (std::size_t i = 0; i < full->tensor.f32().size(); ++i) {
      error = std::max(error, std::abs(full->tensor.f32()[i] - scaled->tensor.f32()[i]));
    }
    return error;
  };
  for (const int corner : {202, 204, 200}) {
    EXPECT_THAT(error_in({corner, corner, 320, 240}),
                ::testing::AllOf(::testing::Gt(0), ::testing::Le(8)));
  }
  EXPECT_EQ(error_in({201, 200, 320, 240}), 0);
  EXPECT_EQ(error_in({200, 201, 320, 240}), 0);
}

// Has restart markers, as the JPEGs of many cameras do.
Blob subsampled_jpeg(Image image, int across, int down) {
  jpeg_compress_struct info{};
  jpeg_error_mgr errors{};
  info.err = jpeg_std_error(&errors);
  jpeg_create_compress(&info);
  unsigned char* bytes = nullptr;
  unsigned long size = 0;
  jpeg_mem_dest(&info, &bytes, &size);
  info.image_width = static_cast<JDIMENSION>(image.width);
  info.image_height = static_cast<JDIMENSION>(image.height);
  info.input_components = 3;
  info.in_color_space = JCS_RGB;
  jpeg_set_defaults(&info);
  info.comp_info[0].h_samp_factor = across;
  info.comp_info[0].v_samp_factor = down;
  info.restart_interval = 3;
  jpeg_start_compress(&info, TRUE);
  for (int y = 0; y < image.height; ++y) {
    JSAMPROW row = image.rgb.data() + 3 * y * image.width;
    jpeg_write_scanlines(&info, &row, 1);
  }
  jpeg_finish_compress(&info);
  jpeg_destroy_compress(&info);
  Blob file = Blob::of(std::string(bytes, bytes + size));
  std::free(bytes);
  return file;
}

// Both the region and the result have the pixels of the reduced image.
Image decoded_at_scale(const Blob& file, const Rect& region, int scale) {
  const auto decoder = open(file).value();
  decoder->crop({region.x * scale, region.y * scale, region.width * scale, region.height * scale});
  decoder->reduce_towards({region.width, region.height});
  EXPECT_EQ(decoder->size.width, region.width);
  Image image{region.width, region.height, {}};
  const auto append = [&](const std::uint8_t* row) {
    image.rgb.insert(image.rgb.end(), row, row + 3 * region.width);
  };
  EXPECT_TRUE(decoder->read(append, kNoLimit).ok());
  return image;
}

TEST(Region, OfAJpegIsExactWithEverySubsamplingAndScale) {
  Random random(2);
  const auto below = [&](int n) { return static_cast<int>(random.below(n)); };
  for (const auto& [across, down] :
       {std::pair{1, 1}, {2, 1}, {1, 2}, {2, 2}, {3, 1}, {4, 1}, {1, 4}, {4, 2}, {2, 4}}) {
    for (const int scale : {1, 2, 4, 8}) {
      const Blob file = subsampled_jpeg(testing::noise(61 * scale, 45 * scale, 9), across, down);
      const Image whole = decoded_at_scale(file, {0, 0, 61, 45}, scale);
      for (int y = 0; y < 45; ++y) {
        const int x = below(61);
        const Rect region{x, y, 1 + below(61 - x), 1 + below(45 - y)};
        ASSERT_TRUE(decoded_at_scale(file, region, scale).rgb == cut_out(whole, region).rgb)
            << across << "x" << down << " at 1/" << scale << " from " << x << "," << y;
      }
    }
  }
}

TEST(Region, OfADamagedJpegIsAnErrorOrRepeatable) {
  Random random(3);
  const Blob intact = subsampled_jpeg(testing::noise(96, 80, 9), 2, 2);
  int refused = 0;
  for (int i = 0; i < 1000; ++i) {
    std::string bytes(intact.text());
    bytes[random.below(i % 2 == 0 ? 700 : bytes.size())] = static_cast<char>(random.next());
    const auto run = [&] {
      return preprocess_region(Blob::of(bytes), {40, 36, 30, 30}, region_settings(), kRegionInput);
    };
    const auto made = run();
    refused += made.ok() ? 0 : 1;
    EXPECT_TRUE(!made.ok() || made->tensor.data == run()->tensor.data);
  }
  EXPECT_GT(refused, 0);
}

TEST(Region, DoesNotReadTheRowsBelowIt) {
  const Image image = testing::noise(200, 400, 5);
  for (const std::string& whole :
       {jpeg_of(image, testing::Jpeg::colour), png_of(image, testing::Png::rgb)}) {
    const Blob half = Blob::of(whole.substr(0, whole.size() / 2));
    expect_pixels_of_whole_image(half, decode(Blob::of(whole)).value(), {50, 40, 60, 60});
    EXPECT_FALSE(preprocess_region(half, {50, 300, 60, 60}, region_settings(), kRegionInput).ok());
  }
}

TEST(Region, StaysWithinTheMemoryLimit) {
  const Image image = testing::noise(400, 400, 5);
  const Rect region{150, 170, 41, 131};
  for (const std::string& bytes :
       {jpeg_of(image, testing::Jpeg::progressive), testing::webp_of(image, false)}) {
    const Blob file = Blob::of(bytes);
    expect_pixels_of_whole_image(file, decode(file).value(), region, 50'000);
  }
  const Blob interlaced = Blob::of(png_of(image, testing::Png::interlaced));
  const auto made = preprocess_region(interlaced, region, region_settings(), kRegionInput, 50'000);
  ASSERT_FALSE(made.ok());
  EXPECT_THAT(made.error().message, ::testing::HasSubstr("MB"));
}

// The small limit puts the pixels into a temporary file.
TEST(KeptImages, DecodeEachFormatOnceAndChangeNoBit) {
  Random random(4);
  const auto below = [&](int n) { return static_cast<int>(random.below(n)); };
  for (const std::int64_t most_bytes : {kNoLimit, std::int64_t{30'000}}) {
    std::vector<int> decoded;
    for (const Blob& file : files_of_every_kind(testing::noise(131, 131, 7), 7)) {
      KeptImages kept;
      for (int i = 0; i < 10; ++i) {
        const Rect region{below(90), below(90), 1 + below(41), 1 + below(41)};
        const auto made =
            preprocess_region(file, region, region_settings(), kRegionInput, most_bytes, &kept);
        const auto direct =
            preprocess_region(file, region, region_settings(), kRegionInput, most_bytes);
        ASSERT_EQ(made.ok(), direct.ok());
        EXPECT_TRUE(!made.ok() || made->tensor.data == direct->tensor.data);
      }
      decoded.push_back(kept.decoded());
    }
    // Baseline JPEGs need no copy. Interlaced PNG and lossless WebP exceed the small limit.
    const int large = most_bytes == kNoLimit ? 1 : 0;
    EXPECT_THAT(decoded, ::testing::ElementsAre(1, 0, 1, 0, 0, 1, large, large, 1));
  }
}

TEST(KeptImages, ScaleAProgressiveJpegAsItsDecoderDoes) {
  const Blob file = Blob::of(jpeg_of(testing::noise(701, 503, 2), testing::Jpeg::progressive));
  const Preprocess settings = region_settings("jpeg: scaled");
  KeptImages kept;
  for (const int corner : {200, 201, 202, 204, 8, 9, 10, 12}) {
    const Rect region{corner, corner, 320, 240};
    EXPECT_TRUE(
        preprocess_region(file, region, settings, kRegionInput, kNoLimit, &kept)->tensor.data ==
        preprocess_region(file, region, settings, kRegionInput)->tensor.data)
        << corner;
  }
  EXPECT_EQ(kept.decoded(), 4);  // It is decoded once at each scale.
}

TEST(KeptImages, HoldTheFourLatestUntilTheyAreUnused) {
  KeptImages kept;
  const auto decoded_after = [&](std::initializer_list<int> seeds) {
    for (const int seed : seeds) {
      const Blob file = Blob::of(png_of(testing::noise(20, 20, seed), testing::Png::rgb));
      const Rect region{1, 2, 9, 9};
      EXPECT_TRUE(preprocess_region(file, region, region_settings(), kRegionInput, kNoLimit, &kept)
                      ->tensor.data ==
                  preprocess_region(file, region, region_settings(), kRegionInput)->tensor.data);
    }
    return kept.decoded();
  };
  EXPECT_EQ(decoded_after({1, 2, 3, 4, 1, 2, 3, 4}), 4);
  EXPECT_EQ(decoded_after({5, 2, 1}), 6);
  kept.drop_unused();
  EXPECT_EQ(decoded_after({1}), 6);
  kept.drop_unused();
  EXPECT_EQ(decoded_after({1, 2}), 7);
}

TEST(Region, MustBeInsideAnImage) {
  const Blob file = Blob::of(testing::ppm_of(testing::noise(20, 10, 1)));
  for (const Rect& region : std::vector<Rect>{{0, 0, 0, 5},
                                              {0, 0, 5, -1},
                                              {-1, 0, 5, 5},
                                              {16, 0, 5, 5},
                                              {0, 6, 5, 5},
                                              {INT_MAX, 0, INT_MAX, 1}}) {
    EXPECT_FALSE(preprocess_region(file, region, region_settings(), kRegionInput).ok());
  }
  EXPECT_FALSE(bounds_of(Blob::copy_of("no image"), true).ok());
}

TEST(Region, AcceptsBase64) {
  const Blob file = Blob::copy_of("UDYgMiAxIDI1NQphYmNkZWY=");  // "P6 2 1 255\nabcdef"
  EXPECT_EQ(bounds_of(file, true).value(), (Rect{0, 0, 2, 1}));
  expect_pixels_of_whole_image(file, {2, 1, {'a', 'b', 'c', 'd', 'e', 'f'}}, {1, 0, 1, 1});
}

}  // namespace
}  // namespace hyps::image
