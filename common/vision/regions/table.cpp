#include "common/vision/regions/table.hpp"

#include <array>
#include <bit>
#include <cstdint>
#include <cstring>

namespace hyps::regions {
namespace {

using Words = std::array<std::int32_t, 5>;
static_assert(sizeof(Words) == kRowBytes && std::endian::native == std::endian::little);

Words header_for(std::size_t count) {
  constexpr std::int32_t kVersion = 1;
  return {kVersion, static_cast<std::int32_t>(count), 0, 0, 0};
}

Words words_at(const Blob& table, std::size_t row) {
  Words words{};
  std::memcpy(words.data(), table.data() + row * kRowBytes, kRowBytes);
  return words;
}

}  // namespace

Blob table_of(const std::vector<image::Rect>& rows) {
  std::vector<Words> table{header_for(rows.size())};
  for (const image::Rect& rect : rows) {
    table.push_back({rect.x, rect.y, rect.width, rect.height, 0});
  }
  return Blob::of(std::move(table));
}

Result<std::vector<image::Rect>> rows_of(const Blob& table) {
  const Error damaged = invalid("the table of regions is damaged");
  if (table.empty() || table.size() % kRowBytes != 0) return damaged;
  const std::size_t count = table.size() / kRowBytes - 1;
  if (words_at(table, 0) != header_for(count)) return damaged;
  std::vector<image::Rect> rows;
  for (std::size_t i = 1; i <= count; ++i) {
    const auto [x, y, width, height, unused] = words_at(table, i);
    if (x < 0 || y < 0 || width < 1 || height < 1 || unused != 0 || width > image::kMaxSide - x ||
        height > image::kMaxSide - y) {
      return damaged;
    }
    rows.push_back({x, y, width, height});
  }
  return rows;
}

}  // namespace hyps::regions
