#include "common/vision/regions/table.hpp"

#include <fmt/format.h>

#include <array>
#include <bit>
#include <cstdint>
#include <cstring>
#include <utility>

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

Error damaged_table() { return invalid("the table of regions is damaged"); }

Result<std::size_t> count_rows(const Blob& table) {
  if (table.empty() || table.size() % kRowBytes != 0) return damaged_table();
  const std::size_t count = table.size() / kRowBytes - 1;
  if (words_at(table, 0) != header_for(count)) return damaged_table();
  return count;
}

Result<image::Rect> row_at(const Blob& table, std::size_t number) {
  const auto [x, y, width, height, unused] = words_at(table, 1 + number);
  if (x < 0 || y < 0 || width < 1 || height < 1 || unused != 0 || width > image::kMaxSide - x ||
      height > image::kMaxSide - y) {
    return damaged_table();
  }
  return image::Rect{x, y, width, height};
}

}  // namespace

Blob table_of(const std::vector<image::Rect>& rows) {
  std::vector<Words> table{header_for(rows.size())};
  for (const image::Rect& rect : rows) {
    table.push_back({rect.x, rect.y, rect.width, rect.height, 0});
  }
  return Blob::of(std::move(table));
}

Result<std::vector<image::Rect>> rows_of(const Blob& table, std::size_t count) {
  HYPS_TRY(const std::size_t stated, count_rows(table));
  if (stated != count) return invalid(fmt::format("{} results for {} regions", count, stated));
  std::vector<image::Rect> rows;
  for (std::size_t i = 0; i < count; ++i) {
    HYPS_TRY(const image::Rect row, row_at(table, i));
    rows.push_back(row);
  }
  return rows;
}

Result<image::Rect> region_at(const Blob& regions, int number) {
  HYPS_TRY(const std::size_t count, count_rows(regions));
  if (number < 0 || std::cmp_greater_equal(number, count)) {
    return invalid(fmt::format("there is no region {} among {}", number, count));
  }
  return row_at(regions, static_cast<std::size_t>(number));
}

}  // namespace hyps::regions
