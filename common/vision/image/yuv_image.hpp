// An image as video decoders produce it.
#pragma once

#include <cstdint>

#include "common/base/blob.hpp"
#include "common/base/result.hpp"

namespace hyps::image {

// Planar YCbCr 4:2:0. The chroma planes have half of each side, rounded up.
struct YuvImage {
  enum class Matrix : std::uint8_t { bt601, bt709, bt2020 };  // JPEG uses the first.

  int width = 0;
  int height = 0;
  bool is_full_range = false;  // Otherwise, luma runs from 16 to 235.
  Blob bytes;                  // Y, then Cb, then Cr.
  Matrix matrix = Matrix::bt601;

  [[nodiscard]] std::size_t luma_size() const { return static_cast<std::size_t>(width) * height; }
  [[nodiscard]] std::size_t chroma_size() const {
    return static_cast<std::size_t>((width + 1) / 2) * ((height + 1) / 2);
  }
  [[nodiscard]] std::size_t size() const { return luma_size() + 2 * chroma_size(); }
};

// Encodes the planes without converting them to RGB. Errors: invalid.
Result<std::string> to_jpeg(const YuvImage& planes);

}  // namespace hyps::image
