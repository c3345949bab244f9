// How a picture becomes as large as a model's input: resized, then cut or padded. Only the sides,
// no pixels.
#pragma once

#include "common/vision/image/image.hpp"
#include "common/vision/image/resize.hpp"
#include "common/vision/image/turn.hpp"

namespace hyps::image {

// What a model takes.
struct Target {
  std::int64_t channels = 3;
  std::int64_t height = 0;
  std::int64_t width = 0;
};
// Errors: invalid, if the settings do not give what the input takes.
Result<Target> target_of(const cnn::Value& input, const Preprocess& settings);

// One side of the picture as one side of the input.
struct Side {
  Axis axis;                // resized and cut
  std::int64_t before = 0;  // pixels of padding
};
struct Fit {
  Side x;
  Side y;
  bool is_transposed = false;  // As in OwnShape.
};
// Of a picture as it is seen. Errors: invalid, if it does not become as large as the target.
Result<Fit> fit_of(const Size& picture, const Preprocess& settings, const Target& target);

}  // namespace hyps::image
