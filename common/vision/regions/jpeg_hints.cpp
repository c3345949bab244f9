// The hints are an APP9 segment of 16-bit big-endian numbers: after the mark, the number of areas
// or kNoAreas, then x, y, width and height of each area, and of each known object.
#include "common/vision/regions/jpeg_hints.hpp"

#include <algorithm>
#include <cstdint>
#include <string_view>

namespace hyps::regions {
namespace {

constexpr std::string_view kStartOfImage = "\xff\xd8";
constexpr std::string_view kMark = "hyps hints 1";
constexpr int kApp0 = 0xFFE0;
constexpr int kApp9 = 0xFFE9;
constexpr int kApp15 = 0xFFEF;
constexpr int kNoAreas = 0xFFFF;
constexpr std::size_t kRectBytes = 8;
constexpr std::size_t kMaxRects = 1000;  // Areas and known boxes each have this limit.

// Returns 0 beyond the end.
int word_at(std::string_view bytes, std::size_t at) {
  if (at + 2 > bytes.size()) return 0;
  return static_cast<std::uint8_t>(bytes[at]) * 256 + static_cast<std::uint8_t>(bytes[at + 1]);
}

void put_word(std::int64_t word, std::string& bytes) {
  bytes += static_cast<char>(word / 256);
  bytes += static_cast<char>(word % 256);
}

void put_rect(const image::Rect& rect, std::string& bytes) {
  const auto clip = [](std::int64_t value) { return std::clamp<std::int64_t>(value, 0, 0xFFFF); };
  put_word(clip(rect.x), bytes);
  put_word(clip(rect.y), bytes);
  put_word(clip(clip(std::int64_t{rect.x} + rect.width) - clip(rect.x)), bytes);
  put_word(clip(clip(std::int64_t{rect.y} + rect.height) - clip(rect.y)), bytes);
}

struct Segment {
  std::size_t begin = 0;
  std::size_t size = 0;  // Including its marker and length.
};

// Finds the hints among the leading application segments. Without any, the result is empty and
// lies after those segments, because JFIF and EXIF must come first.
Segment find_hints(std::string_view jpeg) {
  for (std::size_t at = kStartOfImage.size();;) {
    const int marker = word_at(jpeg, at);
    const std::size_t size = 2 + static_cast<std::size_t>(word_at(jpeg, at + 2));
    if (marker < kApp0 || marker > kApp15 || size < 4 || at + size > jpeg.size()) return {at, 0};
    if (marker == kApp9 && jpeg.substr(at + 4, size - 4).starts_with(kMark)) return {at, size};
    at += size;
  }
}

}  // namespace

std::string with_hints(const std::string& jpeg, const Hints& hints) {
  if (!jpeg.starts_with(kStartOfImage)) return jpeg;
  std::string data(kMark);
  if (hints.areas && hints.areas->size() <= kMaxRects) {
    put_word(std::ssize(*hints.areas), data);
    for (const image::Rect& area : *hints.areas) put_rect(area, data);
  } else {
    put_word(kNoAreas, data);
  }
  for (std::size_t i = 0; i < std::min(hints.known.size(), kMaxRects); ++i) {
    put_rect(hints.known[i], data);
  }
  const Segment old = find_hints(jpeg);
  std::string file = jpeg.substr(0, old.begin);
  put_word(kApp9, file);
  put_word(2 + std::ssize(data), file);
  file.append(data).append(jpeg, old.begin + old.size);
  return file;
}

Hints hints_of(const Blob& file) {
  if (!file.text().starts_with(kStartOfImage)) return {};
  const Segment segment = find_hints(file.text());
  const std::size_t header = 4 + kMark.size() + 2;
  if (segment.size < header || (segment.size - header) % kRectBytes != 0) return {};
  const std::string_view bytes = file.text().substr(segment.begin, segment.size);
  const int stated = word_at(bytes, header - 2);
  const std::size_t areas = stated == kNoAreas ? 0 : static_cast<std::size_t>(stated);
  const std::size_t rects = (bytes.size() - header) / kRectBytes;
  if (areas > std::min(rects, kMaxRects) || rects - areas > kMaxRects) return {};
  Hints hints;
  if (stated != kNoAreas) hints.areas.emplace();
  for (std::size_t i = 0; i < rects; ++i) {
    const std::size_t at = header + i * kRectBytes;
    const image::Rect rect{word_at(bytes, at), word_at(bytes, at + 2), word_at(bytes, at + 4),
                           word_at(bytes, at + 6)};
    (i < areas ? *hints.areas : hints.known).push_back(rect);
  }
  return hints;
}

}  // namespace hyps::regions
