// Reads the samples of the TIFF files that libtiff's RGBA interface refuses or misreads: those with
// more than 8 bits, an unusual depth or alpha.
#pragma once

#include <tiffio.h>

#include <array>
#include <cstdint>
#include <functional>
#include <optional>
#include <string_view>
#include <vector>

#include "common/vision/image/samples.hpp"

namespace hyps::image {

// Returns the value of a tag that holds one 16-bit integer, or its default.
std::uint16_t tiff_field(TIFF* tiff, std::uint32_t tag);

// A block is a strip or a tile.
struct TiffBlock {
  std::uint32_t columns = 0;
  std::uint32_t rows = 0;
  std::size_t bytes = 0;
};

class TiffSamples {
 public:
  // Returns nothing if the page needs libtiff's RGBA interface instead. `tiff` outlives the result.
  static std::optional<TiffSamples> open(TIFF* tiff, Alpha alpha, const Size& size,
                                         const TiffBlock& block);

  [[nodiscard]] const SampleFormat& format() const { return format_; }
  // The size of one row of blocks.
  [[nodiscard]] std::size_t held_bytes() const { return planes_ * across_ * block_.bytes; }

  // Gives one row at a time. `check` is called after each block, with whether libtiff has read it.
  Status read(const TakeSamples& take, const std::function<Status(bool)>& check) const;

 private:
  TiffSamples() = default;
  [[nodiscard]] std::int64_t sample_at(std::string_view row, std::size_t index) const;
  Status unpack_row(std::string_view blocks, std::size_t y, std::vector<std::uint16_t>& row) const;
  void look_up_colours(std::vector<std::uint16_t>& row) const;

  TIFF* tiff_ = nullptr;
  Size size_;
  TiffBlock block_;
  SampleFormat format_;
  unsigned bits_ = 0;
  bool is_float_ = false;
  std::size_t channels_ = 0;  // The number of a pixel's stored samples that are used.
  std::size_t step_ = 0;      // The number of samples per pixel in a block.
  std::size_t planes_ = 0;
  std::size_t across_ = 0;  // The number of blocks side by side.
  std::array<std::uint16_t*, 3> palette_{};
};

}  // namespace hyps::image
