// How a stored picture is turned to be seen upright: EXIF's eight orientations.
#pragma once

#include <cstdint>

#include "common/vision/image/resize.hpp"

namespace hyps::image {

struct Size {
  std::int64_t width = 0;
  std::int64_t height = 0;
};

// What is done to the stored picture, in this order.
struct Turn {
  bool swaps = false;      // rows become columns
  bool mirrors_x = false;  // left and right change places
  bool mirrors_y = false;  // top and bottom do
};
Turn turn_of(int orientation);  // none unless it is 2 to 8

Size upright(const Size& stored, const Turn& turn);

// Puts a stored picture's row `y` where it belongs. REQUIRES: `picture` has the upright sides.
void put_row(const std::uint8_t* row, std::int64_t y, const Turn& turn, Pixels& picture);

}  // namespace hyps::image
