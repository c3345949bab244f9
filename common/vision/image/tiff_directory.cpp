#include "common/vision/image/tiff_directory.hpp"

#include <algorithm>

#include "common/vision/image/byte_order.hpp"

namespace hyps::image {

std::vector<TiffEntry> first_tiff_directory(std::string_view tiff) {
  constexpr std::uint32_t kClassic = 42;
  constexpr std::uint32_t kBig = 43;
  constexpr std::uint64_t kMaxEntries = 65'535;
  const Order order = tiff.starts_with("MM") ? Order::big : Order::little;
  const std::uint32_t version = number_at(tiff, 2, 2, order);
  if (order == Order::little && !tiff.starts_with("II")) return {};
  if (version != kClassic && version != kBig) return {};

  const unsigned word = version == kBig ? 8 : 4;
  const unsigned count_size = version == kBig ? 8 : 2;
  auto at = number_at<std::uint64_t>(tiff, word, word, order);
  if (at >= tiff.size()) return {};
  const auto count = std::min(number_at<std::uint64_t>(tiff, at, count_size, order), kMaxEntries);
  std::vector<TiffEntry> entries;
  for (at += count_size; entries.size() < count && at < tiff.size(); at += 4 + 2 * word) {
    const std::uint32_t type = number_at(tiff, at + 2, 2, order);
    entries.push_back({number_at(tiff, at, 2, order), type,
                       number_at<std::uint64_t>(tiff, at + 4, word, order),
                       number_at(tiff, at + 4 + word, type == TiffEntry::kShort ? 2 : 4, order)});
  }
  return entries;
}

}  // namespace hyps::image
