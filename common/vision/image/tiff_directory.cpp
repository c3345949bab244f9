#include "common/vision/image/tiff_directory.hpp"

#include <algorithm>
#include <set>
#include <utility>

#include "common/vision/image/byte_order.hpp"

namespace hyps::image {
namespace {

class TiffDirectories {
 public:
  explicit TiffDirectories(std::string_view tiff)
      : tiff_(tiff), order_(tiff.starts_with("MM") ? Order::big : Order::little) {
    constexpr std::uint32_t kClassic = 42;
    constexpr std::uint32_t kBig = 43;
    const std::uint32_t version = number_at(tiff, 2, 2, order_);
    if (order_ == Order::little && !tiff.starts_with("II")) return;
    if (version != kClassic && version != kBig) return;
    word_ = version == kBig ? 8 : 4;
    position_ = number_at<std::uint64_t>(tiff, word_, word_, order_);
  }

  // The offset of the next directory, or 0 after the last one.
  [[nodiscard]] std::uint64_t position() const { return position_; }

  std::vector<TiffEntry> next() {
    constexpr std::uint64_t kMaxEntries = 65'535;
    if (position_ == 0 || position_ >= tiff_.size()) return {};
    const unsigned count_size = word_ == 8 ? 8 : 2;
    const auto count =
        std::min(number_at<std::uint64_t>(tiff_, position_, count_size, order_), kMaxEntries);
    std::vector<TiffEntry> entries;
    std::uint64_t at = position_ + count_size;
    for (; entries.size() < count && at < tiff_.size(); at += 4 + 2 * word_) {
      const std::uint32_t type = number_at(tiff_, at + 2, 2, order_);
      entries.push_back(
          {number_at(tiff_, at, 2, order_), type,
           number_at<std::uint64_t>(tiff_, at + 4, word_, order_),
           number_at(tiff_, at + 4 + word_, type == TiffEntry::kShort ? 2 : 4, order_)});
    }
    position_ = number_at<std::uint64_t>(tiff_, at, word_, order_);
    return entries;
  }

 private:
  std::string_view tiff_;
  Order order_;
  unsigned word_ = 4;
  std::uint64_t position_ = 0;
};

enum TiffTag : std::uint16_t {
  kSubfileType = 254,
  kOldSubfileType = 255,
  kImageWidth = 256,
  kImageHeight = 257,
  kTileWidth = 322
};

// ImageMagick does not mark the levels of a pyramid. They are tiled, and each halves the one
// before.
bool is_next_level(const std::vector<TiffEntry>& entries, const std::vector<TiffEntry>& before) {
  const auto is_halved = [&](std::uint32_t tag) {
    const std::uint32_t side = tiff_value(before, tag);
    return tiff_value(entries, tag) == side / 2 || tiff_value(entries, tag) == side - side / 2;
  };
  return tiff_value(entries, kTileWidth) > 0 && is_halved(kImageWidth) && is_halved(kImageHeight);
}

bool is_page(const std::vector<TiffEntry>& entries) {
  constexpr std::uint32_t kReducedOrMask = 5;
  constexpr std::uint32_t kOldReduced = 2;
  return tiff_value(entries, kImageWidth) > 0 &&
         (tiff_value(entries, kSubfileType) & kReducedOrMask) == 0 &&
         tiff_value(entries, kOldSubfileType) != kOldReduced;
}

}  // namespace

std::vector<TiffEntry> first_tiff_directory(std::string_view tiff) {
  return TiffDirectories(tiff).next();
}

std::uint32_t tiff_value(const std::vector<TiffEntry>& entries, std::uint32_t tag) {
  const auto found = std::ranges::find(entries, tag, &TiffEntry::tag);
  return found == entries.end() ? 0 : found->value;
}

std::optional<std::size_t> count_tiff_pages(std::string_view tiff) {
  constexpr std::size_t kMaxDirectories = 65'536;
  constexpr std::size_t kEntryBytes = 12;
  TiffDirectories directories(tiff);
  std::set<std::uint64_t> visited{0};
  std::vector<TiffEntry> before;
  std::size_t pages = 0;
  std::size_t bytes = 0;  // It exceeds the file's size only if directories overlap.
  while (visited.insert(directories.position()).second) {
    if (directories.position() >= tiff.size() || bytes > tiff.size() ||
        visited.size() > kMaxDirectories) {
      return std::nullopt;
    }
    std::vector<TiffEntry> entries = directories.next();
    bytes += entries.size() * kEntryBytes;
    if (is_page(entries) && !is_next_level(entries, before)) ++pages;
    before = std::move(entries);
  }
  return pages;
}

}  // namespace hyps::image
