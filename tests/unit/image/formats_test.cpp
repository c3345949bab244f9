// TIFF, BMP and GIF files, the formats that are only named, and the JPEGs of Samsung's phones.
#include <gmock/gmock.h>
#include <tiffio.h>

#include <limits>

#include "common/base/random.hpp"
#include "common/vision/image/decoders.hpp"
#include "common/vision/image/recompress.hpp"
#include "tests/unit/image/format_files.hpp"
#include "tests/unit/image/pictures.hpp"

namespace hyps::image {
namespace {

using testing::bmp_of;
using testing::bmp_of_runs;
using ::testing::ElementsAre;
using testing::gif_of;
using ::testing::HasSubstr;
using testing::largest_difference;
using testing::noise;
using testing::pixels_in;
using testing::refusal_of;
using testing::smooth;
using testing::tiff_of;
using testing::tiff_row;

Image red_as_grey(Image image) {
  for (std::size_t i = 0; i < image.rgb.size(); ++i) image.rgb[i] = image.rgb[i / 3 * 3];
  return image;
}

std::string with_samsungs_scan(std::string jpeg) {
  jpeg.replace(jpeg.find("\xff\xda") + 11, 3, 3, '\0');
  return jpeg;
}

TEST(Tiff, GivesBackEveryPixel) {
  const Image image = noise(37, 29, 1);
  for (const int compression :
       {COMPRESSION_NONE, COMPRESSION_LZW, COMPRESSION_ADOBE_DEFLATE, COMPRESSION_PACKBITS}) {
    for (const int samples : {1, 3, 4}) {
      for (const auto& [bits, rows, mode] :
           {std::tuple{8, 7, "wl"}, {16, 29, "wb"}, {8, 0, "w8"}, {16, 0, "wl"}}) {
        const Image decoded = pixels_in(tiff_of(image, {compression, samples, bits, rows, mode}));
        EXPECT_EQ(largest_difference(decoded, samples == 1 ? red_as_grey(image) : image), 0)
            << compression << ", " << samples << "x" << bits << " bits, " << rows << " rows";
      }
    }
  }
}

TEST(Tiff, IsRotatedLikeAPng) {
  const Image image = noise(20, 11, 2);
  for (int orientation = 1; orientation <= 8; ++orientation) {
    const Image expected = pixels_in(testing::with_exif(testing::png_of(image, testing::Png::rgb),
                                                        testing::exif_of(orientation)));
    for (const char* mode : {"wl", "wb", "w8b"}) {
      const auto rotate = [=](TIFF* tiff) { TIFFSetField(tiff, TIFFTAG_ORIENTATION, orientation); };
      EXPECT_EQ(largest_difference(pixels_in(tiff_of(image, {.mode = mode, .add_tags = rotate})),
                                   expected),
                0)
          << orientation << " " << mode;
    }
  }
}

TEST(Tiff, OfOneStripIsReadInBandsIfMemoryIsShort) {
  const Image image = smooth(100, 400);
  const std::string file = tiff_of(image, {.compression = COMPRESSION_LZW, .strip_rows = 400});
  const std::int64_t whole = std::ssize(image.rgb);
  EXPECT_EQ(largest_difference(pixels_in(file, 2 * whole + 30'000), image), 0);
  EXPECT_EQ(decode(Blob::copy_of(file), 2 * whole).error().cause, Error::Cause::no_memory);
}

TEST(Tiff, WithADamagedJpegInsideIsRefused) {
  const Image image = smooth(64, 64);
  std::string file = tiff_of(image, {.compression = COMPRESSION_JPEG, .strip_rows = 32});
  EXPECT_LE(largest_difference(pixels_in(file), image), 12);
  file.replace(file.find("\xff\xda") + 40, 2, "\xff\xd9");
  EXPECT_THAT(refusal_of(file), HasSubstr("the TIFF image cannot be decoded"));
}

TEST(Tiff, MayEndWithAJpegThatIsTooTallButNotTooShort) {
  const auto with_last_strip = [](int rows) {
    return testing::tiff_of_jpegs(red_as_grey(smooth(64, 40)), 16, rows);
  };
  EXPECT_LE(largest_difference(pixels_in(with_last_strip(16)), red_as_grey(smooth(64, 40))), 8);
  EXPECT_THAT(refusal_of(with_last_strip(4)), HasSubstr("the TIFF image cannot be decoded"));
}

TEST(Tiff, MayHaveAnyDepth) {
  using std::string_literals::operator""s;
  const auto grey = [](const std::string& file) { return testing::reds_of(pixels_in(file)); };
  EXPECT_THAT(grey(tiff_row("\x00\x08\x00\xff\xf0"s, 3, {.samples = 1, .bits = 12})),
              ElementsAre(0, 128, 255));
  EXPECT_THAT(grey(tiff_row("\x0f\x80", 3, {.samples = 1, .bits = 3})), ElementsAre(0, 109, 255));
  EXPECT_THAT(grey(tiff_row(testing::bytes_of<std::uint16_t>({0, 65535}), 2,
                            {.samples = 1, .bits = 16, .photometric = PHOTOMETRIC_MINISWHITE})),
              ElementsAre(255, 0));
  EXPECT_THAT(
      pixels_in(tiff_row(testing::bytes_of<std::uint16_t>({2570, 0, 0, 0, 0, 0, 0, 2570}), 2,
                         {.samples = 4, .bits = 16, .photometric = PHOTOMETRIC_SEPARATED}))
          .rgb,
      ElementsAre(245, 255, 255, 245, 245, 245));
}

TEST(Tiff, MayHaveFloatsFromZeroToOne) {
  const auto floats = [](float last) {
    const auto mark = [](TIFF* tiff) {
      TIFFSetField(tiff, TIFFTAG_SAMPLEFORMAT, SAMPLEFORMAT_IEEEFP);
    };
    return tiff_row(testing::bytes_of<float>({0, last}), 2,
                    {.samples = 1, .bits = 32, .add_tags = mark});
  };
  EXPECT_THAT(testing::reds_of(pixels_in(floats(0.2F))), ElementsAre(0, 51));
  for (const float outside : {1.1F, -0.1F, 1e30F, std::numeric_limits<float>::quiet_NaN()})
    EXPECT_THAT(refusal_of(floats(outside)), HasSubstr("between 0 and 1;"));
}

TEST(Tiff, MayStoreEachColourByItself) {
  const Image image = noise(37, 29, 9);
  for (const int rows : {7, 0}) {
    const std::string file =
        tiff_of(image, {.samples = 4, .bits = 16, .strip_rows = rows, .is_planar = true});
    EXPECT_EQ(largest_difference(pixels_in(file), image), 0) << rows;
  }
}

TEST(Tiff, OfSignedSamplesIsRefused) {
  const auto sign = [](TIFF* tiff) { TIFFSetField(tiff, TIFFTAG_SAMPLEFORMAT, SAMPLEFORMAT_INT); };
  EXPECT_THAT(refusal_of(tiff_of(smooth(8, 8), {.add_tags = sign})), HasSubstr("not unsigned"));
}

TEST(Bmp, GivesBackEveryPixel) {
  const Image image = noise(37, 29, 3);
  for (const int bits : {8, 24, 32}) {
    for (const int info_size : {40, 56, 108, 124}) {
      const Image decoded =
          pixels_in(bmp_of(image, bits, info_size, /*is_top_down=*/info_size == 108));
      EXPECT_EQ(largest_difference(decoded, bits == 8 ? red_as_grey(image) : image), 0)
          << bits << " bits, " << info_size;
    }
  }
}

TEST(Bmp, MayBeRunLengthEncoded) {
  using std::string_literals::operator""s;
  // Each has a run that is too long, single pixels, and a jump. The last row comes first.
  const std::string eight = "\6\7\0\0"s + "\0\3\1\2\3\0\1\4\0\0"s + "\0\2\2\0\2\5\0\1"s;
  EXPECT_THAT(testing::reds_of(pixels_in(bmp_of_runs(eight, 8, 4, 3))),
              ElementsAre(0, 0, 5, 5, 1, 2, 3, 4, 7, 7, 7, 7));
  const std::string four = "\6\x78\0\0"s + "\0\3\x12\x30\1\x40\0\0"s + "\0\2\2\0\2\x56\0\1"s;
  EXPECT_THAT(testing::reds_of(pixels_in(bmp_of_runs(four, 4, 4, 3))),
              ElementsAre(0, 0, 5, 6, 1, 2, 3, 4, 7, 8, 7, 8));
  for (std::size_t size = 0; size < eight.size(); ++size)
    EXPECT_THAT(refusal_of(bmp_of_runs(eight.substr(0, size), 8, 4, 3)), HasSubstr("ends early"));
}

TEST(Bmp, MayHaveTheHeaderOfOs2) {
  const std::string header =
      "BM" + testing::bytes_of<std::uint32_t>({0, 0, 32, 12, 0x10002, 0x10001});
  EXPECT_THAT(pixels_in(header + "\3\2\1\6\5\4" + "\x80pad").rgb, ElementsAre(4, 5, 6, 1, 2, 3));
}

TEST(Pnm, MayBeGreyBlackAndWhiteOrText) {
  using std::string_literals::operator""s;
  for (const std::string& file :
       {"P1\n3 2\n101\n0 1 0\n"s, "P4 3 2\n\xa0\x40"s, "P2\n# a comment\n3 2\n15\n0 15 0\n15 0 15"s,
        "P5 3 2 255\n\0\xff\0\xff\0\xff\n"s}) {
    EXPECT_THAT(testing::reds_of(pixels_in(file)), ElementsAre(0, 255, 0, 255, 0, 255)) << file;
    EXPECT_THAT(refusal_of(file.substr(0, file.size() - 3)), HasSubstr("ends early")) << file;
  }
  EXPECT_THAT(pixels_in("P3 1 1 255 1 2 3\n").rgb, ElementsAre(1, 2, 3));
  EXPECT_THAT(refusal_of("P2 1 1 15 16\n"), HasSubstr("damaged"));
  EXPECT_FALSE(looks_like_image(Blob::copy_of("P1 means that it is urgent")));
}

TEST(SeveralImages, AreRefusedWithTheirNumber) {
  const Image image = noise(8, 8, 10);
  for (const char* mode : {"wl", "w8b"})
    EXPECT_THAT(
        refusal_of(tiff_of(
            image, {.mode = mode, .later_pages = {0, FILETYPE_REDUCEDIMAGE, FILETYPE_PAGE}})),
        HasSubstr("the TIFF file has 3 pages, but hyps takes one image per file; split it with "
                  "`tiffsplit"));
  EXPECT_THAT(refusal_of(gif_of({image, image, image})), HasSubstr("GIF file has 3 frames"));
  EXPECT_THAT(refusal_of(testing::ppm_of(image) + "\nP1 1 1 0\nP2 1 1 9 9"),
              HasSubstr("PNM file has 3 images"));
  const std::string png = testing::png_of(image, testing::Png::rgb);
  EXPECT_THAT(refusal_of(testing::with_chunk(png, "acTL", std::string("\0\0\0\2\0\0\0\0", 8))),
              HasSubstr("PNG file has 2 frames"));
  const std::string jpeg = testing::jpeg_of(image, testing::Jpeg::colour);
  EXPECT_THAT(refusal_of(jpeg + jpeg), HasSubstr("JPEG file has 2 frames"));
  EXPECT_FALSE(recompress(Blob::of(jpeg + jpeg), jpeg.size(), kNoLimit).ok());
}

TEST(SeveralImages, DoNotIncludeThumbnailsOrGainMaps) {
  using std::string_literals::operator""s;
  const Image image = noise(8, 8, 11);
  EXPECT_EQ(pixels_in(tiff_of(image, {.strip_rows = 0, .later_pages = {0, 0}})).rgb, image.rgb)
      << "an unmarked pyramid";
  EXPECT_EQ(
      pixels_in(tiff_of(image, {.later_pages = {FILETYPE_REDUCEDIMAGE, FILETYPE_REDUCEDIMAGE}}))
          .rgb,
      image.rgb);
  const std::string jpeg = testing::jpeg_of(image, testing::Jpeg::colour);
  const std::string two_images = "\xff\xe2\0\x12MPF\0\xb0\1\0\4\0\0\0\1\0\0\0\2"s;
  for (const std::string& photo :
       {testing::with_exif(jpeg, testing::exif_of(1)), std::string(jpeg).insert(2, two_images)})
    EXPECT_EQ(pixels_in(photo + jpeg).rgb, pixels_in(jpeg).rgb);
}

TEST(SeveralImages, AreRefusedIfOnlyTheFirstIsLeft) {
  const Image image = noise(8, 8, 12);
  EXPECT_THAT(refusal_of(tiff_of(image, {.later_pages = {0}}).substr(0, tiff_of(image).size())),
              HasSubstr("list of pages is damaged or ends early"));
}

TEST(Gif, GivesBackEveryPixel) {
  const Image first = noise(37, 29, 4);
  for (const bool is_interlaced : {false, true}) {
    const Image decoded = pixels_in(gif_of({first}, is_interlaced));
    EXPECT_EQ(largest_difference(decoded, red_as_grey(first)), 0) << is_interlaced;
  }
  EXPECT_THAT(pixels_in(gif_of({{1, 1, {200, 0, 0}}}, false, /*margin=*/1)).rgb,
              ::testing::ElementsAre(7, 7, 7, 7, 7, 7, 7, 7, 7, 200, 200, 200));
}

// A file may lose bytes that follow its pixels.
TEST(RecentFormats, AreRefusedOrIntactWhereverTheyAreCut) {
  const Image image = red_as_grey(noise(21, 18, 6));
  for (const std::string& file : {tiff_of(image), tiff_of(image, {.compression = COMPRESSION_LZW}),
                                  bmp_of(image), bmp_of(image, 8), gif_of({image})}) {
    for (std::size_t size = 0; size < file.size(); ++size) {
      const auto decoded = decode(Blob::copy_of(file.substr(0, size)));
      ASSERT_TRUE(!decoded.ok() || largest_difference(*decoded, image) == 0)
          << file.substr(0, 2) << " cut to " << size;
    }
  }
}

TEST(RecentFormats, AreDecodedAlikeOrRefusedWhateverIsFlipped) {
  const Image image = noise(21, 18, 7);
  for (const std::string& intact :
       {tiff_of(image), tiff_of(image, {.compression = COMPRESSION_LZW, .strip_rows = 0}),
        tiff_of(image, {.samples = 4, .bits = 16, .strip_rows = 0}), bmp_of(image, 32),
        bmp_of(image, 8), gif_of({image})}) {
    for (std::uint64_t seed = 0; seed < 600; ++seed) {
      Random random(seed);
      std::string file = intact;
      for (std::uint64_t flips = 1 + random.below(3); flips > 0; --flips) {
        // Headers are at either end.
        const std::size_t at = random.below(seed % 3 == 0 ? file.size() : 150);
        file[seed % 3 == 1 ? file.size() - 1 - at : at] = static_cast<char>(random.below(256));
      }
      const auto decoded = decode(Blob::copy_of(file), 1'000'000);
      if (!decoded.ok()) continue;
      ASSERT_EQ(decoded->rgb, decode(Blob::copy_of(file))->rgb) << file.substr(0, 2) << seed;
    }
  }
}

TEST(UnreadableFormats, AreNamed) {
  using std::string_literals::operator""s;
  for (const auto& [file, name] : {std::pair{"\0\0\0\x18"s + "ftypcrx ", "camera RAW"},
                                   {"FUJIFILMCCD-RAW 0201", "camera RAW"},
                                   {"II*\0\x10\0\0\0CR\2\0"s, "camera RAW"},
                                   {"\xff\x0a\xfa", "JPEG XL"},
                                   {"8BPS\0\1"s, "Photoshop"}}) {
    EXPECT_TRUE(looks_like_image(Blob::copy_of(file))) << name;
    EXPECT_THAT(refusal_of(file), HasSubstr("in the "s + name + " format"));
  }
}

TEST(UnreadableFormats, GiveNoResultForARawFilesPreview) {
  const auto as_dng = [](TIFF* tiff) { TIFFSetField(tiff, TIFFTAG_DNGVERSION, "\1\4\0\0"); };
  const auto as_scan = [](TIFF* tiff) { TIFFSetField(tiff, TIFFTAG_MAKE, "NIKON"); };
  const auto as_nef = [&](TIFF* tiff) {
    as_scan(tiff);
    TIFFSetField(tiff, TIFFTAG_SUBFILETYPE, FILETYPE_REDUCEDIMAGE);
  };
  EXPECT_THAT(refusal_of(tiff_of(smooth(16, 12), {.add_tags = as_dng})), HasSubstr("camera RAW"));
  EXPECT_THAT(refusal_of(tiff_of(smooth(16, 12), {.add_tags = as_nef})), HasSubstr("camera RAW"));
  EXPECT_EQ(pixels_in(tiff_of(smooth(16, 12), {.add_tags = as_scan})).width, 16);
}

TEST(SamsungJpeg, HasTheUsualPixelsUnlessItIsDamaged) {
  const std::string usual = testing::jpeg_of(noise(64, 64, 8), testing::Jpeg::colour);
  const std::string phone = with_samsungs_scan(usual);
  EXPECT_EQ(largest_difference(pixels_in(phone), pixels_in(usual)), 0);
  EXPECT_THAT(refusal_of(phone.substr(0, phone.size() / 2) + "\xff\xd9"), HasSubstr("cannot be"));
  // A progressive JPEG that claims to be baseline causes the same warning.
  std::string mislabelled = testing::jpeg_of(noise(64, 64, 8), testing::Jpeg::progressive);
  mislabelled.replace(mislabelled.find("\xff\xc2"), 2, "\xff\xc0");
  EXPECT_THAT(refusal_of(mislabelled), HasSubstr("cannot be"));
}

}  // namespace
}  // namespace hyps::image
