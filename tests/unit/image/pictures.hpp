// Pictures for the tests, and files of them written by libjpeg, libpng and libwebp themselves.
#pragma once

#include <cstdint>
#include <string>

#include "common/vision/image/image.hpp"

namespace hyps::image::testing {

// Smooth colours, so that JPEG changes little.
Image smooth(int width, int height);
// Every byte from the seed.
Image noise(int width, int height, std::uint64_t seed);

enum class Jpeg { colour, progressive, gray, cmyk };
std::string jpeg_of(const Image& image, Jpeg kind, int quality = 95);

enum class Png { rgb, rgba, gray, gray_alpha, gray1, palette, rgb16, interlaced };
// gray forms hold the red channel; palette the red channel's values as its 256 grays.
std::string png_of(const Image& image, Png kind);

std::string webp_of(const Image& image, bool lossless);

std::string ppm_of(const Image& image, const std::string& header_end = "255\n");

// An EXIF block that says only how the picture is turned.
std::string exif_of(int orientation, bool big_endian = false);
// The same file with an EXIF block. REQUIRES: a JPEG, a PNG, or a WebP as webp_of() writes it.
std::string with_exif(const std::string& file, const std::string& exif);

// The largest difference of two bytes; 256 if the sizes differ.
int largest_difference(const Image& a, const Image& b);

}  // namespace hyps::image::testing
