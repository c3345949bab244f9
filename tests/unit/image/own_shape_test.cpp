#include "common/vision/image/own_shape.hpp"

#include <gtest/gtest.h>

#include <array>
#include <tuple>
#include <vector>

#include "common/model/cnn/canvas.hpp"

namespace hyps::image {
namespace {

Preprocess proportional(int size, int max_size) {
  Preprocess settings;
  settings.size = size;
  settings.max_size = max_size;
  return settings;
}

auto shape_on(const Size& canvas, const Size& image) {
  const OwnShape own = own_shape(image, proportional(800, 1333), canvas);
  return std::tuple(own.size.width, own.size.height, own.is_transposed);
}

// The sizes were printed by get_size_with_aspect_ratio of Transformers 5.
TEST(OwnShape, IsThatOfTransformers) {
  const std::vector<std::array<int, 4>> sizes{{640, 480, 1066, 800},  {427, 640, 800, 1199},
                                              {500, 500, 800, 800},   {1920, 1080, 1333, 750},
                                              {360, 640, 750, 1333},  {1280, 360, 1333, 375},
                                              {1334, 800, 1333, 799}, {333, 1000, 444, 1333},
                                              {641, 361, 1333, 751},  {300, 1, 1333, 4}};
  for (const auto& [width, height, resized_width, resized_height] : sizes) {
    EXPECT_EQ(shape_on({1333 + kSpareColumns, 800}, {width, height}),
              std::tuple(resized_width, resized_height, height > width));
  }
}

TEST(OwnShape, ASmallerCanvasLimitsItWithoutDistortion) {
  EXPECT_EQ(shape_on({864, 480}, {640, 480}), std::tuple(639, 480, false));
  EXPECT_EQ(shape_on({864, 480}, {480, 640}), std::tuple(480, 639, true));
  EXPECT_EQ(shape_on({864, 480}, {360, 640}), std::tuple(468, 832, true));
  EXPECT_EQ(shape_on({480, 864}, {360, 640}), std::tuple(480, 853, false));
  EXPECT_EQ(shape_on({864, 480}, {65'000, 1}), std::tuple(864, 1, false));
}

TEST(OwnShape, APortraitLiesTransposedAndIsPlacedUpright) {
  Image photo{20, 40, std::vector<std::uint8_t>(std::size_t{20} * 40 * 3)};
  photo.rgb[3] = 255;  // The second pixel of the first row is red.
  const cnn::Value input{"x", cnn::DType::f32, {1, 3, 20, 80}};
  const cnn::Tensor canvas = preprocess(photo, proportional(20, 48), input).value();
  EXPECT_EQ(cnn::used_part(canvas), (cnn::UsedPart{{1, 3, 20, 40}, true}));
  EXPECT_GT(canvas.f32()[80], 0);
  EXPECT_LT(canvas.f32()[1], 0);
  EXPECT_EQ(placement_in(40, 80, proportional(20, 48), input),
            (Placement{40, 80, 0, 0, 2, 2, 20, 40}));
}

}  // namespace
}  // namespace hyps::image
