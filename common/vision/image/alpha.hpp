// Transparent pixels are laid on white, as a viewer shows them.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>

namespace hyps::image {

enum class Alpha : std::uint8_t { none, straight, premultiplied };

// Turns `count` RGBA pixels into RGB, in place.
inline void lay_on_white(std::uint8_t* pixels, std::size_t count, Alpha alpha) {
  for (std::size_t x = 0; x < count; ++x) {
    const unsigned opacity = pixels[4 * x + 3];
    const unsigned weight = alpha == Alpha::premultiplied ? 255U : opacity;
    for (std::size_t c = 0; c < 3; ++c) {
      const unsigned colour = (pixels[4 * x + c] * weight + 127) / 255;
      pixels[3 * x + c] = static_cast<std::uint8_t>(std::min(colour + 255 - opacity, 255U));
    }
  }
}

}  // namespace hyps::image
