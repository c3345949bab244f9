// TIFF, BMP and GIF files for the tests, PNG files of given samples, and what is decoded from them.
#pragma once

#include <tiffio.h>

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "common/vision/image/image.hpp"

namespace hyps::image::testing {

struct TiffForm {
  int compression = COMPRESSION_NONE;
  int samples = 3;  // One is the red channel as grey, and the fourth is opaque alpha.
  int bits = 8;
  int strip_rows = 7;  // 0 means tiles of 16x16 pixels.
  const char* mode = "wl";
  bool is_planar = false;
  std::optional<int> photometric = {};  // By default, it follows from `samples`.
  std::optional<std::uint16_t> alpha = EXTRASAMPLE_UNASSALPHA;  // What an extra sample is.
  std::vector<std::uint32_t> later_pages = {};  // Their subfile types. Each halves the sides.
  std::function<void(TIFF*)> add_tags = [](TIFF* /*tiff*/) {};
};

std::string tiff_of(const Image& image, const TiffForm& form = {});
// One row of `width` pixels, whose samples are in this machine's byte order.
std::string tiff_row(std::string samples, int width, const TiffForm& form);
// Each strip is a grey JPEG. The last one has `last_rows`, whatever the image needs.
std::string tiff_of_jpegs(const Image& image, int strip_rows, int last_rows);

// With 8 bits it holds the red channel as grey, and with 32 bits it has bit masks.
std::string bmp_of(const Image& image, int bits = 24, int info_size = 40, bool is_top_down = false);
// Each index stands for that level of grey.
std::string bmp_of_runs(const std::string& runs, int bits, int width, int height);

// Each frame holds its red channel as grey. The background is 7, and shows in the margin.
std::string gif_of(const std::vector<Image>& frames, bool is_interlaced = false, int margin = 0,
                   std::optional<int> transparent = {});

// A pixel has 1 to 4 `channels`, and an even number includes alpha. `bits` is 8 or 16.
std::string png_of_samples(const std::vector<std::uint16_t>& samples, int width, int channels,
                           int bits, bool is_interlaced = false);
// Inserts a chunk before a PNG file's pixels.
std::string with_chunk(std::string png, const std::string& name, const std::string& data);

template <typename Number>
std::string bytes_of(const std::vector<Number>& numbers) {
  return std::string(Blob::of(numbers).text());
}

// Throws if the file is refused.
Image pixels_in(const std::string& file, std::int64_t memory = kNoLimit);
// The message of the error, if that is of the kind `invalid`.
std::string refusal_of(const std::string& file);
std::vector<int> reds_of(const Image& image);

}  // namespace hyps::image::testing
