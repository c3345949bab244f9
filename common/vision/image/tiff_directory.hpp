// Lists the tags of a TIFF file's first page, or those of an EXIF block, which has the same layout.
#pragma once

#include <cstdint>
#include <string_view>
#include <vector>

namespace hyps::image {

struct TiffEntry {
  static constexpr std::uint32_t kShort = 3;

  std::uint32_t tag = 0;
  std::uint32_t type = 0;
  std::uint64_t count = 0;
  std::uint32_t value = 0;  // It has a meaning only for a single integer of 16 or 32 bits.
};

// Reads TIFF and BigTIFF. The result is empty for anything else.
std::vector<TiffEntry> first_tiff_directory(std::string_view tiff);

}  // namespace hyps::image
