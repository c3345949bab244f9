// Renders text in DejaVu Sans, which is embedded in the program.
#pragma once

#include <cstdint>
#include <string_view>
#include <vector>

namespace hyps::drawing {

struct TextImage {
  int width = 0;
  int height = 0;
  std::vector<std::uint8_t> coverage;  // Row-major; 255 is fully inked.
};

// Renders one line of UTF-8 with a margin on each side, cut off at `max_width` pixels.
// REQUIRES: both sizes are positive.
TextImage render_text(std::string_view text, int height, int max_width);

}  // namespace hyps::drawing
