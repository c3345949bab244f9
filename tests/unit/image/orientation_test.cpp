// Pictures are turned as viewers turn them, before or after the resize: the bits are the same.
#include <gmock/gmock.h>

#include <array>

#include "common/base/random.hpp"
#include "common/vision/image/exif.hpp"
#include "tests/unit/image/pictures.hpp"

namespace hyps::image {
namespace {

using ::testing::ElementsAreArray;
using testing::exif_of;
using testing::Jpeg;
using testing::jpeg_of;
using testing::noise;
using testing::Png;
using testing::png_of;
using testing::webp_of;
using testing::with_exif;

// The picture  1 2 3  as a viewer shows it.
//              4 5 6
constexpr std::array<std::array<std::uint8_t, 6>, 8> kShown{{{1, 2, 3, 4, 5, 6},
                                                             {3, 2, 1, 6, 5, 4},
                                                             {6, 5, 4, 3, 2, 1},
                                                             {4, 5, 6, 1, 2, 3},
                                                             {1, 4, 2, 5, 3, 6},
                                                             {4, 1, 5, 2, 6, 3},
                                                             {6, 3, 5, 2, 4, 1},
                                                             {3, 6, 2, 5, 1, 4}}};

bool is_quarter(int orientation) { return orientation > 4; }

TEST(Orientation, TurnsAPictureAsViewersDo) {
  Image picture{3, 2, {}};
  for (std::uint8_t k = 1; k <= 6; ++k) picture.rgb.insert(picture.rgb.end(), 3, k);
  for (int orientation = 1; orientation <= 8; ++orientation) {
    for (const std::string& file : {png_of(picture, Png::rgb), webp_of(picture, true)}) {
      const Blob bytes = Blob::of(with_exif(file, exif_of(orientation)));
      const auto shown = decode_upright(bytes);
      ASSERT_TRUE(shown.ok()) << shown.error().message;
      EXPECT_EQ(shown->width, is_quarter(orientation) ? 2 : 3);
      std::vector<std::uint8_t> values;
      for (std::size_t k = 0; k < shown->rgb.size(); k += 3) values.push_back(shown->rgb[k]);
      EXPECT_THAT(values, ElementsAreArray(kShown.at(static_cast<std::size_t>(orientation - 1))));
      EXPECT_EQ(shown->orientation, 1);
      const auto stored = decode(bytes);
      ASSERT_TRUE(stored.ok()) << stored.error().message;
      EXPECT_EQ(stored->rgb, picture.rgb);
      EXPECT_EQ(stored->orientation, orientation);
    }
  }
}

std::vector<std::string> settings_of_all_kinds() {
  std::vector<std::string> all;
  for (const char* filter : enum_names(Preprocess::Filter())) {
    for (const char* yaml :
         {"size: 20\n", "size: 20\nrounding: torchvision\n", "resize: stretch\nsize: 19\n",
          "resize: letterbox\nchannels: gray\n", "resize: letterbox\nplace: corner\n"}) {
      all.push_back(std::string(yaml) + "filter: " + filter);
    }
  }
  return all;
}

// As PIL's exif_transpose and then its resize give it. The picture comes as file and as pixels.
TEST(Orientation, GivesTheInputOfThePictureTurnedFirst) {
  for (const auto& [width, height] : {std::pair{57, 40}, {31, 90}, {5, 7}, {300, 2}}) {
    const std::string file = png_of(noise(width, height, 3), Png::rgb);
    for (int orientation = 1; orientation <= 8; ++orientation) {
      const Blob bytes = Blob::of(with_exif(file, exif_of(orientation)));
      const auto turned = decode_upright(bytes);
      const auto stored = decode(bytes);
      ASSERT_TRUE(turned.ok() && stored.ok());
      for (const std::string& yaml : settings_of_all_kinds()) {
        const auto settings = parse_preprocess("orientation: exif\n" + yaml);
        ASSERT_TRUE(settings.ok()) << settings.error().message;
        const cnn::Value input{"data", cnn::DType::f32, {1, settings->gray ? 1 : 3, 16, 19}};
        const auto expected = preprocess(*turned, *settings, input);
        ASSERT_TRUE(expected.ok()) << expected.error().message;
        const auto of_file = preprocess(bytes, *settings, input);
        ASSERT_TRUE(of_file.ok()) << of_file.error().message;
        EXPECT_EQ(of_file->tensor.data, expected->data) << orientation << " " << yaml;
        EXPECT_EQ(preprocess(*stored, *settings, input)->data, expected->data) << orientation;
        EXPECT_EQ(of_file->placement,
                  placement_in(turned->width, turned->height, *settings, input));
      }
    }
  }
}

TEST(Orientation, CountsOnlyWhereTheSettingsSaySo) {
  const std::string file = jpeg_of(noise(40, 20, 4), Jpeg::colour);
  const Blob plain = Blob::copy_of(file);
  const Blob marked = Blob::of(with_exif(file, exif_of(6)));
  const cnn::Value input{"data", cnn::DType::f32, {1, 3, 16, 16}};
  Preprocess settings;
  EXPECT_EQ(preprocess(marked, settings, input)->tensor.data,
            preprocess(plain, settings, input)->tensor.data);
  settings.upright = true;
  EXPECT_NE(preprocess(marked, settings, input)->tensor.data,
            preprocess(plain, settings, input)->tensor.data);
  settings.resize = Preprocess::Resize::none;
  const cnn::Shape open{1, 3, -1, -1};
  EXPECT_EQ(shape_of_picture(*decode(marked), settings, open), (cnn::Shape{1, 3, 40, 20}));
  settings.upright = false;
  EXPECT_EQ(shape_of_picture(*decode(marked), settings, open), (cnn::Shape{1, 3, 20, 40}));
}

std::vector<std::string> files() {
  const Image picture = noise(9, 8, 5);
  return {jpeg_of(picture, Jpeg::colour), png_of(picture, Png::rgb), webp_of(picture, false)};
}

TEST(Orientation, IsReadInBothByteOrdersWithAndWithoutMark) {
  for (const std::string& file : files()) {
    EXPECT_EQ(orientation_in(Blob::copy_of(file)), 1);
    for (const bool big_endian : {false, true}) {
      const std::string exif = exif_of(7, big_endian);
      EXPECT_EQ(orientation_in(Blob::of(with_exif(file, exif))), 7);
    }
  }
  const std::string marked = std::string("Exif\0\0", 6) + exif_of(5);
  EXPECT_EQ(orientation_in(Blob::of(with_exif(files()[1], marked))), 5);
  EXPECT_EQ(orientation_in(Blob::of(with_exif(files()[2], marked))), 5);
}

TEST(Orientation, IsAsStoredWhereItCannotBeRead) {
  const std::string good = exif_of(6);
  std::vector<std::string> blocks{exif_of(0), exif_of(9), exif_of(65535), "",
                                  "http://ns.adobe.com/"};
  for (std::size_t size = 0; size < 19; ++size) blocks.push_back(good.substr(0, size));
  const auto changed = [&good](std::size_t at, char value) {
    std::string block = good;
    block[at] = value;
    return block;
  };
  blocks.push_back(changed(0, 'X'));     // byte order
  blocks.push_back(changed(2, 43));      // no TIFF
  blocks.push_back(changed(7, '\x7f'));  // a directory far behind the end
  blocks.push_back(changed(10, 0x13));   // another tag
  blocks.push_back(changed(12, 4));      // another type
  blocks.push_back(changed(14, 2));      // two values
  for (const std::string& file : files()) {
    for (const std::string& block : blocks) {
      const Blob bytes = Blob::of(with_exif(file, block));
      EXPECT_EQ(orientation_in(bytes), 1) << ::testing::PrintToString(block);
      EXPECT_TRUE(decode_upright(bytes).ok());
    }
  }
}

TEST(Orientation, OfAnyBytesIsOneOfEight) {
  for (const std::string& file : files()) {
    const std::string whole = with_exif(file, exif_of(6, true));
    for (std::uint64_t seed = 0; seed < 2000; ++seed) {
      Random random(seed);
      std::string bytes = whole.substr(0, random.below(whole.size() + 1));
      for (std::uint64_t flips = random.below(6); flips > 0 && !bytes.empty(); --flips) {
        bytes[random.below(std::min<std::size_t>(bytes.size(), 100))] =
            static_cast<char>(random.next() >> 56);
      }
      const int orientation = orientation_in(Blob::of(bytes));
      ASSERT_TRUE(orientation >= 1 && orientation <= 8);
    }
  }
}

}  // namespace
}  // namespace hyps::image
