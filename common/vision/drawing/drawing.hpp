// Boxes and words on pictures. Pure.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "common/vision/image/image.hpp"
#include "common/vision/types/image_result.hpp"

namespace hyps::drawing {

// The label goes above the outline, or else onto the mask, or else into the image's corner.
struct Mark {
  std::string text;  // UTF-8
  int colour = 0;    // the same number, the same colour
  std::vector<Point> outline = {};
  std::vector<std::optional<Point>> keypoints = {};  // Hidden ones are empty.
  Mask mask = {};
};

// Lines and letters grow with the image. Labels never overlap: earlier marks choose first, and a
// label with no free place nearby is left out.
void draw(image::Image& picture, const std::vector<Mark>& marks);

}  // namespace hyps::drawing
