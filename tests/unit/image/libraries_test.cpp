// Each filter against its library. libraries.py printed the tables, with Pillow 12.3.0 and OpenCV
// 5.1.0 on x86-64.
#include <gtest/gtest.h>
#include <zlib.h>

#include <array>
#include <cstdint>

#include "tests/unit/image/pictures.hpp"

namespace hyps::image {
namespace {

struct RecordedResize {
  int width;
  int height;
  int to_width;
  int to_height;
  int channels;
  std::array<std::uint32_t, 7> checksums;  // In the order of Preprocess::Filter.
};
constexpr RecordedResize kRecordedResizes[] = {
    {640,
     427,
     336,
     224,
     3,
     {0x30f14699, 0xb0e5358e, 0x073dc264, 0x4069b195, 0xec971e9a, 0xa9b5b723, 0x63e44f71}},
    {64,
     48,
     107,
     80,
     3,
     {0xd02ec61d, 0xb0aea03d, 0x73e6881c, 0x4dff4fca, 0xe82ead47, 0xeb6d3d2d, 0xda2e7281}},
    {333,
     222,
     28,
     28,
     1,
     {0xc40b9a55, 0xff2db9f7, 0xa25b82cd, 0x5f0625ce, 0x2f22e1ca, 0x7f4a5801, 0x73571999}},
    {7,
     5,
     33,
     21,
     1,
     {0x65d60786, 0x3a0533a6, 0xc2c1379a, 0x9e13ea6e, 0x65d60786, 0x35ebc122, 0xd98dbff3}},
    {96,
     64,
     48,
     32,
     3,
     {0x0803d857, 0x7ecb494a, 0x46b9505f, 0x4f9fcb3b, 0x807ac776, 0xac0c26d4, 0x1b756f6e}},
    {96,
     54,
     32,
     18,
     3,
     {0xc307723f, 0xec0e22de, 0xa27fda89, 0x95bdaee5, 0xdbbe05e1, 0x97f8790a, 0xc307723f}},
    {40,
     31,
     40,
     77,
     3,
     {0xb4b9d048, 0xedf78174, 0xa02dba70, 0x694d784d, 0xb4b9d048, 0x3da67bda, 0xbe22dad7}},
    {90,
     42,
     36,
     42,
     3,
     {0x260e864b, 0xec97b6ee, 0xfb9232cb, 0x0eaf029b, 0x1af38cfc, 0xdabf83ed, 0xcd5dd4e0}},
    {1,
     1,
     3,
     2,
     3,
     {0xd0bdd628, 0xd0bdd628, 0xd0bdd628, 0xd0bdd628, 0xd0bdd628, 0xd0bdd628, 0xd0bdd628}},
    {4032,
     9,
     341,
     1,
     3,
     {0x9cb49904, 0xbf8ed63a, 0xbe93fd7e, 0xf7879e91, 0xa618814d, 0x437acef5, 0xa2238f8e}},
    {31,
     23,
     31,
     23,
     3,
     {0x65ce6839, 0x65ce6839, 0x65ce6839, 0x65ce6839, 0x65ce6839, 0x65ce6839, 0x65ce6839}},
};

struct RecordedLetterbox {
  int width;
  int height;
  int side;
  std::array<std::uint32_t, 2> checksums;  // With the geometry of Ultralytics, and of YOLOX.
};
// The first two have a side of 42.5 and 43.5 pixels. For the third, 49 * (64 / 49) is below 64.
constexpr RecordedLetterbox kRecordedLetterboxes[] = {
    {128, 85, 64, {0x71e5f644, 0xf80d484c}},
    {87, 128, 64, {0xb4ff55e7, 0xbf01f8a4}},
    {49, 30, 64, {0x45b22125, 0xc6ea5c2a}},
    {160, 90, 64, {0xf0507d44, 0xccf05e93}},
};

uLong checksum_of_noise(int width, int height, Preprocess settings, const cnn::Shape& shape) {
  settings.channels_last = true;
  settings.scale = 1;
  settings.mean = {0};
  settings.deviation = {1};
  const cnn::Tensor pixels =
      preprocess(testing::noise(width, height, 7), settings, {"x", cnn::DType::u8, shape}).value();
  return crc32_z(0, reinterpret_cast<const Bytef*>(pixels.data.data()), pixels.data.size());
}

TEST(Libraries, GiveTheSameValuesWithEachFilter) {
  Preprocess settings = parse_preprocess("resize: stretch\nsize: 0").value();
  for (const RecordedResize& recorded : kRecordedResizes) {
    settings.gray = recorded.channels == 1;
    const cnn::Shape shape{1, recorded.to_height, recorded.to_width, recorded.channels};
    for (std::size_t i = 0; i < recorded.checksums.size(); ++i) {
      settings.filter = static_cast<Preprocess::Filter>(i);
      EXPECT_EQ(checksum_of_noise(recorded.width, recorded.height, settings, shape),
                recorded.checksums[i])
          << enum_names(settings.filter)[i] << " " << recorded.width << "x" << recorded.height;
    }
  }
}

TEST(Libraries, GiveTheSameLetterbox) {
  const std::array settings{
      parse_preprocess("resize: letterbox\nfilter: opencv").value(),
      parse_preprocess("resize: letterbox\nfilter: opencv\nrounding: down\nplace: corner").value()};
  for (const auto& [width, height, side, checksums] : kRecordedLetterboxes) {
    for (std::size_t i = 0; i < settings.size(); ++i) {
      EXPECT_EQ(checksum_of_noise(width, height, settings[i], {1, side, side, 3}), checksums[i])
          << i << " " << width << "x" << height;
    }
  }
}

}  // namespace
}  // namespace hyps::image
