#include "common/vision/image/exif.hpp"

#include <algorithm>
#include <cstdint>
#include <string_view>

#include "common/vision/image/byte_order.hpp"
#include "common/vision/image/decoders.hpp"
#include "common/vision/image/tiff_directory.hpp"

namespace hyps::image {
namespace {

constexpr std::string_view kExifMark{"Exif\0\0", 6};
constexpr int kAsStored = 1;

std::string_view part(std::string_view bytes, std::uint64_t at, std::uint64_t size) {
  if (at >= bytes.size()) return {};
  return bytes.substr(static_cast<std::size_t>(at),
                      static_cast<std::size_t>(std::min<std::uint64_t>(size, bytes.size())));
}

// Segments: 0xFF, marker, size of all behind the marker, data.
std::string_view exif_in_jpeg(std::string_view file) {
  constexpr std::uint32_t kPadding = 0xFFFF;
  constexpr std::uint32_t kApplication1 = 0xFFE1;
  constexpr std::uint32_t kStartOfScan = 0xFFDA;
  std::uint64_t at = 2;
  while (at < file.size()) {
    const std::uint32_t marker = number_at(file, at, 2, Order::big);
    if (marker < 0xFF00 || marker == kStartOfScan) break;
    const std::uint32_t size = std::max(number_at(file, at + 2, 2, Order::big), 2U);
    const std::string_view data = part(file, at + 4, size - 2);
    if (marker == kApplication1 && data.starts_with(kExifMark)) return data;
    at += marker == kPadding ? 1 : 2 + size;
  }
  return {};
}

// Chunks: name, size of the data, data, padded to an even size. The first one says what follows.
std::string_view exif_in_webp(std::string_view file) {
  constexpr std::uint32_t kHasExif = 8;
  std::uint64_t at = 12;
  if (part(file, at, 4) != "VP8X" || (number_at(file, at + 8, 1, Order::big) & kHasExif) == 0) {
    return {};
  }
  while (at < file.size()) {
    const std::uint32_t size = number_at(file, at + 4, 4, Order::little);
    if (part(file, at, 4) == "EXIF") return part(file, at + 8, size);
    at += std::uint64_t{8} + size + size % 2;
  }
  return {};
}

int orientation_of(std::string_view tiff) {
  constexpr std::uint32_t kOrientation = 0x0112;
  for (const auto& [tag, type, count, value] : first_tiff_directory(tiff)) {
    if (tag != kOrientation) continue;
    const bool is_one_short = type == TiffEntry::kShort && count == 1;
    return is_one_short && value >= 1 && value <= 8 ? static_cast<int>(value) : kAsStored;
  }
  return kAsStored;
}

}  // namespace

int orientation_in(const Blob& file) {
  const std::string_view text = file.text();
  std::string_view exif = is_jpeg(file)   ? exif_in_jpeg(text)
                          : is_png(file)  ? png_chunk(text, "eXIf")
                          : is_webp(file) ? exif_in_webp(text)
                          : is_tiff(file) ? text
                                          : std::string_view();
  // Only a JPEG needs the mark; some write it everywhere.
  if (exif.starts_with(kExifMark)) exif.remove_prefix(kExifMark.size());
  return orientation_of(exif);
}

}  // namespace hyps::image
