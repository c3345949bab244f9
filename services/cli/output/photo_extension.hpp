// Tells from a file's name whether it is meant to be a photo.
#pragma once

#include <algorithm>
#include <array>
#include <string_view>

#include "common/base/text.hpp"

namespace hyps::cli {

inline bool has_photo_extension(std::string_view name) {
  constexpr std::array<std::string_view, 13> kExtensions{".bmp", ".gif",  ".heic", ".heif", ".jpeg",
                                                         ".jpg", ".pbm",  ".pgm",  ".png",  ".ppm",
                                                         ".tif", ".tiff", ".webp"};
  const std::size_t dot = name.rfind('.');
  return dot != name.npos && std::ranges::count(kExtensions, lower_case(name.substr(dot))) > 0;
}

}  // namespace hyps::cli
