// A rectangle of an image file as a network's input.
#pragma once

#include "common/vision/image/image.hpp"

namespace hyps::image {

// In pixels of the image as it is seen: after turning it, if the settings ask for that.
struct Rect {
  int x = 0;
  int y = 0;
  int width = 0;
  int height = 0;
  bool operator==(const Rect&) const = default;
};

class KeptImages;

// The whole image. Only the header is read. Errors: invalid.
Result<Rect> bounds_of(const Blob& file, bool upright);

// Like preprocess() of a file that holds only `region`, so the placement is relative to that. It
// decodes as little else as the format allows, or else keeps the pixels in `kept` for other
// regions. Errors: invalid, also if the region is empty or not inside the image.
Result<Prepared> preprocess_region(const Blob& file, const Rect& region, const Preprocess& settings,
                                   const cnn::Value& input, std::int64_t most_bytes = kNoLimit,
                                   KeptImages* kept = nullptr);

}  // namespace hyps::image
