// TIFF, BMP and GIF files, the formats that are only named, and the JPEGs of Samsung's phones.
#include <gif_lib.h>
#include <gmock/gmock.h>
#include <tiffio.h>

#include <functional>

#include "common/base/file.hpp"
#include "common/base/random.hpp"
#include "common/vision/image/decoders.hpp"
#include "tests/unit/image/pictures.hpp"

namespace hyps::image {
namespace {

using ::testing::HasSubstr;
using testing::largest_difference;
using testing::noise;
using testing::smooth;

Image pixels_in(const std::string& file, std::int64_t memory = kNoLimit) {
  const auto image = decode_upright(Blob::copy_of(file), memory);
  EXPECT_TRUE(image.ok()) << image.error().message;
  return image.ok() ? *image : Image{};
}

std::string refusal_of(const std::string& file) {
  const auto image = decode(Blob::copy_of(file));
  if (image.ok()) return "it was decoded";
  EXPECT_EQ(image.error().kind, ErrorKind::invalid);
  return image.error().message;
}

Image red_as_grey(Image image) {
  for (std::size_t i = 0; i < image.rgb.size(); ++i) image.rgb[i] = image.rgb[i / 3 * 3];
  return image;
}

struct TiffForm {
  int compression = COMPRESSION_NONE;
  int samples = 3;  // One is the red channel as grey, and the fourth is alpha.
  int bits = 8;
  int strip_rows = 7;  // 0 means tiles of 16x16 pixels.
  const char* mode = "wl";
  std::function<void(TIFF*)> add_tags = [](TIFF* /*tiff*/) {};
};

std::string tiff_of(const Image& image, const TiffForm& form = {}) {
  const TemporaryFolder folder;
  const std::string path = folder.path() / "image.tif";
  TIFF* tiff = TIFFOpen(path.c_str(), form.mode);
  TIFFSetField(tiff, TIFFTAG_IMAGEWIDTH, image.width);
  TIFFSetField(tiff, TIFFTAG_IMAGELENGTH, image.height);
  TIFFSetField(tiff, TIFFTAG_SAMPLESPERPIXEL, form.samples);
  TIFFSetField(tiff, TIFFTAG_BITSPERSAMPLE, form.bits);
  TIFFSetField(tiff, TIFFTAG_PLANARCONFIG, PLANARCONFIG_CONTIG);
  TIFFSetField(tiff, TIFFTAG_COMPRESSION, form.compression);
  TIFFSetField(tiff, TIFFTAG_PHOTOMETRIC,
               form.samples == 1 ? PHOTOMETRIC_MINISBLACK : PHOTOMETRIC_RGB);
  const std::uint16_t alpha = EXTRASAMPLE_UNASSALPHA;
  if (form.samples == 4) TIFFSetField(tiff, TIFFTAG_EXTRASAMPLES, 1, &alpha);
  const bool is_tiled = form.strip_rows == 0;
  const int columns = is_tiled ? 16 : image.width;
  const int rows = is_tiled ? 16 : form.strip_rows;
  TIFFSetField(tiff, is_tiled ? TIFFTAG_TILELENGTH : TIFFTAG_ROWSPERSTRIP, rows);
  if (is_tiled) TIFFSetField(tiff, TIFFTAG_TILEWIDTH, columns);
  form.add_tags(tiff);
  std::uint32_t number = 0;
  for (int top = 0; top < image.height; top += rows) {
    for (int left = 0; left < image.width; left += columns) {
      std::vector<std::uint8_t> block;
      for (int i = 0; i < columns * (is_tiled ? rows : std::min(rows, image.height - top)); ++i) {
        const int x = std::min(left + i % columns, image.width - 1);
        const int y = std::min(top + i / columns, image.height - 1);
        for (int c = 0; c < form.samples; ++c) {
          const std::uint8_t sample = c < 3 ? image.rgb[3 * (y * image.width + x) + c] : 9;
          block.insert(block.end(), form.bits / 8, sample);
        }
      }
      (is_tiled ? TIFFWriteEncodedTile : TIFFWriteEncodedStrip)(tiff, number++, block.data(),
                                                                std::ssize(block));
    }
  }
  TIFFClose(tiff);
  return std::string(read_file(path, 1U << 30U)->text());
}

std::string little_endian(std::initializer_list<std::int64_t> words) {
  std::string bytes;
  for (const std::int64_t word : words) {
    for (int i = 0; i < 4; ++i) bytes += static_cast<char>(word >> (8 * i));
  }
  return bytes;
}

// With 8 bits it holds the red channel as grey, and with 32 bits it has bit masks.
std::string bmp_of(const Image& image, int bits = 24, int info_size = 40,
                   bool is_top_down = false) {
  std::string info =
      little_endian({info_size, image.width, is_top_down ? -image.height : image.height,
                     bits << 16 | 1, bits == 32 ? 3 : 0, 0, 0, 0, 0, 0});
  if (bits == 32) info += little_endian({0xFF0000, 0xFF00, 0xFF});
  info.resize(std::max<std::size_t>(info.size(), info_size));
  for (int grey = 0; bits == 8 && grey < 256; ++grey) info += little_endian({grey * 0x010101});
  std::string pixels;
  for (int row = 0; row < image.height; ++row) {
    const int y = is_top_down ? row : image.height - 1 - row;
    for (int x = 0; x < image.width; ++x) {
      const std::uint8_t* rgb = &image.rgb[3 * (y * image.width + x)];
      const int pixel = bits == 8 ? rgb[0] : rgb[0] << 16 | rgb[1] << 8 | rgb[2];
      pixels += little_endian({pixel}).substr(0, bits / 8);
    }
    pixels.resize((pixels.size() + 3) / 4 * 4);
  }
  return "BM" + little_endian({0, 0, 14 + std::ssize(info)}) + info + pixels;
}

// Each frame holds its red channel as grey. The background is 7, and shows in the margin.
std::string gif_of(const std::vector<Image>& frames, bool is_interlaced = false, int margin = 0) {
  std::string file;
  const auto append = [](GifFileType* gif, const GifByteType* bytes, int count) {
    static_cast<std::string*>(gif->UserData)->append(bytes, bytes + count);
    return count;
  };
  GifFileType* gif = EGifOpen(&file, append, nullptr);
  gif->SWidth = frames[0].width + margin;
  gif->SHeight = frames[0].height + margin;
  gif->SBackGroundColor = 7;
  gif->SColorResolution = 8;
  std::vector<GifColorType> greys;
  for (GifByteType grey = 0; greys.size() < 256; ++grey) greys.push_back({grey, grey, grey});
  ColorMapObject palette{256, 8, false, greys.data()};
  EGifPutScreenDesc(gif, gif->SWidth, gif->SHeight, 8, 7, &palette);
  EGifPutComment(gif, "an extension");
  for (const Image& frame : frames) {
    EGifPutImageDesc(gif, margin, margin, frame.width, frame.height, is_interlaced, nullptr);
    using Passes = std::vector<std::pair<int, int>>;
    for (const auto& [first, step] :
         is_interlaced ? Passes{{0, 8}, {4, 8}, {2, 4}, {1, 2}} : Passes{{0, 1}}) {
      for (int y = first; y < frame.height; y += step) {
        for (int x = 0; x < frame.width; ++x)
          EGifPutPixel(gif, frame.rgb[3 * (y * frame.width + x)]);
      }
    }
  }
  EGifCloseFile(gif, nullptr);
  return file;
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

TEST(Gif, GivesItsFirstFrame) {
  const Image first = noise(37, 29, 4);
  for (const bool is_interlaced : {false, true}) {
    const Image decoded = pixels_in(gif_of({first, noise(37, 29, 5)}, is_interlaced));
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
        bmp_of(image, 32), bmp_of(image, 8), gif_of({image})}) {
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
