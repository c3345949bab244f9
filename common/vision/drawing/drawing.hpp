// Boxes and words on pictures. Pure.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "common/vision/answer/masks.hpp"
#include "common/vision/image/image.hpp"

namespace hyps::drawing {

struct Point {
  double x = 0;
  double y = 0;
};

// The label goes above the outline, or else onto the mask, or else into the image's corner.
struct Mark {
  std::string text;  // UTF-8
  int colour = 0;    // the same number, the same colour
  std::vector<Point> outline = {};
  std::vector<std::optional<Point>> keypoints = {};  // Hidden ones are empty.
  answer::Mask mask = {};
};

// Lines and letters grow with the image. Labels never overlap: earlier marks choose first, and a
// label with no free place nearby is left out.
void draw(image::Image& picture, const std::vector<Mark>& marks);

}  // namespace hyps::drawing
