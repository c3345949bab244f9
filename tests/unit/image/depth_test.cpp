// Files of 16 bits whose samples have fewer.
#include <gmock/gmock.h>

#include "common/vision/image/decoders.hpp"
#include "common/vision/image/kept_images.hpp"
#include "common/vision/image/recompress.hpp"
#include "tests/unit/image/format_files.hpp"

namespace hyps::image {
namespace {

using ::testing::Each;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using testing::png_of_samples;
using Levels = std::vector<std::uint16_t>;

std::string pgm_of(const Levels& samples, int max = 65535) {
  std::string file = "P5 " + std::to_string(samples.size()) + " 1 " + std::to_string(max) + "\n";
  for (const std::uint16_t sample : samples)
    file += {static_cast<char>(sample >> 8), static_cast<char>(sample)};
  return file;
}

std::string deep_tiff_of(const Levels& samples, int max = 65535) {
  const auto declare = [=](TIFF* tiff) { TIFFSetField(tiff, TIFFTAG_MAXSAMPLEVALUE, max); };
  return testing::tiff_row(testing::bytes_of(samples), static_cast<int>(samples.size()),
                           {.samples = 1, .bits = 16, .add_tags = declare});
}

std::string deep_png_of(const Levels& samples, char significant_bits) {
  return testing::with_chunk(png_of_samples(samples, 1, 1, 16), "sBIT", {significant_bits});
}

std::vector<std::string> undeclared_files_of(const Levels& samples) {
  return {png_of_samples(samples, 1, 1, 16),
          png_of_samples(samples, 1, 1, 16, /*is_interlaced=*/true), deep_tiff_of(samples),
          pgm_of(samples)};
}

// The levels of grey that a model with the setting `bits` sees, or the error.
std::string seen_with(const std::string& file, int bits) {
  const Blob bytes = Blob::copy_of(file);
  const auto decoder = open(bytes, bits);
  if (!decoder) return decoder.error().message;
  std::string levels;
  const Status status = read_within({}, **decoder, [&](const std::uint8_t* row) {
    for (std::int64_t x = 0; x < (*decoder)->size.width; ++x)
      levels += (levels.empty() ? "" : " ") + std::to_string(row[3 * x]);
  });
  return status ? levels : status.error().message;
}

TEST(Depth, CountsIfTheFileDeclaresIt) {
  const Levels twelve{0, 819, 4095};
  for (const std::string& file :
       {deep_png_of(twelve, 12), deep_tiff_of(twelve, 4095), pgm_of(twelve, 4095)}) {
    for (const int bits : {0, 10, 16})
      EXPECT_EQ(seen_with(file, bits), "0 51 255") << file.substr(0, 4);
  }
}

TEST(Depth, OfAPngMayBeScaledUpAsItsSpecificationAsks) {
  EXPECT_EQ(seen_with(deep_png_of({0, 13107, 65535}, 12), 0), "0 51 255");
  // These images are dark. The first has zeros in its low bits, and the second repeats the high
  // ones.
  EXPECT_EQ(seen_with(deep_png_of({0, 0x0500, 0x0A10}, 12), 0), "0 5 10");
  EXPECT_EQ(seen_with(deep_png_of({0, 0x1004, 0x2008}, 10), 0), "0 16 32");
}

TEST(Depth, IsNotTakenFromATiffsBrightestSampleOrAWrongTag) {
  EXPECT_THAT(seen_with(deep_tiff_of({0, 900}, 900), 0), HasSubstr("`bits: 10`"));
  EXPECT_EQ(seen_with(deep_tiff_of({13107, 65535}, 255), 0), "51 255");
  EXPECT_EQ(seen_with(deep_tiff_of({819, 4095}, 255), 12), "51 255");
}

TEST(Depth, MustBeStatedIfOnlyLowBitsAreUsed) {
  for (const std::string& file : undeclared_files_of({0, 819, 4095})) {
    EXPECT_THAT(seen_with(file, 0), HasSubstr("low 12 of its 16 bits"));
    EXPECT_THAT(seen_with(file, 0), HasSubstr("`bits: 12`"));
    EXPECT_THAT(seen_with(file, 10),
                HasSubstr("use 12 bits, but the model's YAML file says `bits: 10`"));
    EXPECT_EQ(seen_with(file, 12), "0 51 255");
    EXPECT_EQ(seen_with(file, 14), "0 13 64");
    EXPECT_EQ(seen_with(file, 16), "0 3 16");
    EXPECT_THAT(testing::reds_of(testing::pixels_in(file)), ElementsAre(0, 51, 255))
        << "for a drawing";
  }
}

TEST(Depth, NeedNotBeStatedForAFullRangeOrBlackImage) {
  for (const int bits : {0, 12}) {
    for (const std::string& file : undeclared_files_of({0, 257, 16384}))
      EXPECT_EQ(seen_with(file, bits), "0 1 64");
    for (const std::string& file : undeclared_files_of({0, 0}))
      EXPECT_EQ(seen_with(file, bits), "0 0");
  }
}

TEST(Depth, ShowsInAlphaUnlessThatIsConstant) {
  EXPECT_EQ(seen_with(png_of_samples({0, 0, 2570, 65535}, 2, 2, 16), 0), "255 10");
  const std::string opaque = png_of_samples({0, 65535, 4095, 65535}, 2, 2, 16);
  EXPECT_THAT(seen_with(opaque, 0), HasSubstr("`bits: 12`"));
  EXPECT_EQ(seen_with(opaque, 12), "0 255");
}

class DepthOfAPart : public ::testing::Test {
 protected:
  // Its samples are 819, apart from the last one.
  static Blob file_ending_with(std::uint16_t last) {
    Levels samples(64, 819);
    samples.back() = last;
    return Blob::of(png_of_samples(samples, 8, 1, 16) + std::string(5000, '\0'));
  }
  static Preprocess settings(int bits) {
    Preprocess settings{.resize = Preprocess::Resize::stretch,
                        .size = 0,
                        .scale = 1,
                        .mean = {0},
                        .deviation = {1}};
    settings.bits = bits;
    return settings;
  }
  // The first value of a band and of a region with and without a cache, or -1 for a refusal.
  std::vector<int> first_values(const Blob& file, int bits) {
    const cnn::Value input{"x", cnn::DType::u8, {1, 3, 8, 8}};
    std::vector<int> values;
    for (const Result<Prepared>& part :
         {preprocess(file, settings(bits), input, kNoLimit, {{0, 2}, {0, 8}}),
          preprocess_region(file, {0, 0, 2, 2}, settings(bits), input, kNoLimit, nullptr),
          preprocess_region(file, {0, 0, 2, 2}, settings(bits), input, kNoLimit, &kept_)}) {
      values.push_back(part ? static_cast<int>(part->tensor.data.bytes()[0]) : -1);
    }
    return values;
  }

 private:
  KeptImages kept_;
};

TEST_F(DepthOfAPart, IsThatOfTheWholeImage) {
  EXPECT_THAT(first_values(file_ending_with(65535), 0), Each(3));
  EXPECT_THAT(first_values(file_ending_with(4095), 12), Each(51));
  EXPECT_THAT(first_values(file_ending_with(4095), 16), Each(3));
  EXPECT_THAT(first_values(file_ending_with(4095), 0), Each(-1));
}

TEST_F(DepthOfAPart, SurvivesRecompression) {
  EXPECT_THAT(recompress(file_ending_with(819), 2000, kNoLimit).error().message,
              HasSubstr("`bits: 10`"));
  const auto jpeg = recompress(file_ending_with(819), 2000, kNoLimit, 12);
  ASSERT_TRUE(jpeg.ok()) << jpeg.error().message;
  EXPECT_THAT(first_values(*jpeg, 12), Each(51));
}

}  // namespace
}  // namespace hyps::image
