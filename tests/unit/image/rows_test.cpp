// A part of a network's input, made of the picture without the rest.
#include <fmt/format.h>
#include <gtest/gtest.h>

#include "common/model/cnn/npy.hpp"
#include "tests/unit/image/pictures.hpp"

namespace hyps::image {
namespace {

using testing::exif_of;
using testing::noise;
using testing::Png;
using testing::png_of;
using testing::with_exif;

Result<cnn::Tensor> not_a_proto(const Blob&) { return Error{ErrorKind::invalid, "bad proto"}; }

// The same bits as of the whole, for every band of rows of it.
void expect_rows_of_whole(const Blob& file, const Preprocess& settings, const cnn::Value& input) {
  const auto whole = ingest(file, settings, {input}, not_a_proto);
  ASSERT_TRUE(whole.ok()) << whole.error().message;
  const std::int64_t height = input.shape[2];
  for (std::int64_t begin = 0; begin < height; begin += 3) {
    for (std::int64_t end = begin + 1; end <= height; end += 4) {
      SCOPED_TRACE(fmt::format("rows {} to {}", begin, end));
      cnn::Region region = cnn::whole_region(input.shape);
      region[0] = {begin, end};
      if (end % 2 == 0) region[1] = {begin % region[1].end, region[1].end};
      const auto rows = ingest_part(file, settings, input, region, not_a_proto);
      ASSERT_TRUE(rows.ok()) << rows.error().message;
      const cnn::Tensor right = cnn::crop(whole->tensors[0], region);
      ASSERT_EQ(rows->shape, right.shape);
      ASSERT_EQ(rows->data, right.data);
    }
  }
  const auto where = find_picture(file, settings, input, not_a_proto);
  ASSERT_TRUE(where.ok()) << where.error().message;
  EXPECT_EQ(*where, whole->placement);
}

TEST(Rows, are_those_of_the_whole_however_it_is_read) {
  const cnn::Value rows_first{"x", cnn::DType::f32, {1, 3, 19, 16}};
  const cnn::Value rows_last{"x", cnn::DType::f32, {1, 19, 16, 3}};
  for (const char* yaml : {"size: 24\n", "resize: stretch\nsize: 0\n", "resize: letterbox\n",
                           "resize: letterbox\nplace: corner\norientation: exif\n",
                           "size: 24\norientation: exif\n", "size: 24\nlayout: nhwc\n"}) {
    auto settings = parse_preprocess(yaml);
    if (!settings.ok()) FAIL() << yaml << settings.error().message;
    for (const int orientation : {1, 4, 6, 8}) {
      SCOPED_TRACE(fmt::format("{}orientation {}", yaml, orientation));
      const std::string file = png_of(noise(41, 23, 7), Png::rgb);
      expect_rows_of_whole(Blob::of(with_exif(file, exif_of(orientation))), *settings,
                           settings->channels_last ? rows_last : rows_first);
    }
  }
}

TEST(Rows, are_those_of_the_whole_with_each_filter) {
  const cnn::Value input{"x", cnn::DType::f32, {1, 3, 19, 16}};
  for (const char* filter : enum_names(Preprocess::Filter())) {
    const auto settings =
        parse_preprocess(fmt::format("resize: letterbox\norientation: exif\nfilter: {}", filter));
    for (const auto& [width, height] : {std::pair{41, 23}, {7, 6}}) {
      for (const int orientation : {1, 3, 6}) {
        SCOPED_TRACE(fmt::format("{} {}x{}, orientation {}", filter, width, height, orientation));
        const std::string file = png_of(noise(width, height, 7), Png::rgb);
        expect_rows_of_whole(Blob::of(with_exif(file, exif_of(orientation))), settings.value(),
                             input);
      }
    }
  }
}

TEST(Rows, of_a_tensor_that_was_sent) {
  const cnn::Value input{"x", cnn::DType::f32, {1, 2, 5, 4}};
  std::vector<float> numbers(40);
  for (std::size_t i = 0; i < numbers.size(); ++i) numbers[i] = static_cast<float>(i);
  const cnn::Tensor sent = cnn::Tensor::floats(input.shape, numbers);
  expect_rows_of_whole(Blob::of(cnn::to_npy(sent)), Preprocess{}, input);
}

TEST(Rows, of_what_is_no_picture_are_refused) {
  const cnn::Value input{"x", cnn::DType::f32, {1, 3, 8, 8}};
  for (const std::string& bytes :
       {std::string(), std::string("no picture"), png_of(noise(9, 9, 1), Png::rgb).substr(0, 20)}) {
    EXPECT_FALSE(ingest_part(Blob::of(bytes), {}, input, {{0, 4}, {0, 8}}, not_a_proto).ok());
    EXPECT_FALSE(find_picture(Blob::of(bytes), {}, input, not_a_proto).ok());
  }
}

}  // namespace
}  // namespace hyps::image
