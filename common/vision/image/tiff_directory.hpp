// Reads the directories of a TIFF file, or of an EXIF block, which has the same layout.
#pragma once

#include <cstdint>
#include <optional>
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

// The value of the first entry with this tag, or 0.
std::uint32_t tiff_value(const std::vector<TiffEntry>& entries, std::uint32_t tag);

// Thumbnails, the reduced levels of a pyramid and masks are no pages. Returns nothing if the list
// of pages is damaged.
std::optional<std::size_t> count_tiff_pages(std::string_view tiff);

}  // namespace hyps::image
