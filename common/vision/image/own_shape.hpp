// The input of a model that takes each image's proportions, as DETR does.
#pragma once

#include <cstdint>

#include "common/vision/image/image.hpp"
#include "common/vision/image/turn.hpp"

namespace hyps::image {

// A transposed image leaves these columns of its canvas unused, so that each of its feature maps
// has a filler that says so. It is the largest stride of a ResNet.
inline constexpr std::int64_t kSpareColumns = 32;

struct OwnShape {
  Size size;
  bool is_transposed = false;  // On the canvas.
};

// It is the size that Transformers gives the image, unless the canvas is too small for that.
// REQUIRES: settings.max_size is positive.
OwnShape own_shape(const Size& image, const Preprocess& settings, const Size& canvas);

}  // namespace hyps::image
