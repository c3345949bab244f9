#include "common/plan/partition/piece.hpp"

#include <algorithm>
#include <string>

#include "common/plan/partition/bands.hpp"

namespace hyps::partition {

namespace {

// The piece is as long as the whole along all other axes.
std::optional<Blob> cut_along(std::size_t axis, cnn::Range range, const cnn::Value& piece,
                              const Blob& whole) {
  const cnn::Shape& shape = piece.shape;
  std::size_t outer = 1;
  std::size_t inner = cnn::size_of(piece.type);
  for (std::size_t i = 0; i < shape.size(); ++i) {
    const auto extent = static_cast<std::size_t>(shape[i]);
    if (i < axis) outer *= extent;
    if (i > axis) inner *= extent;
  }
  const auto begin = static_cast<std::size_t>(range.begin) * inner;
  const auto size = static_cast<std::size_t>(range.size()) * inner;
  if (outer == 0 || whole.size() % outer != 0) return std::nullopt;
  const std::size_t row = whole.size() / outer;
  if (begin + size > row) return std::nullopt;
  std::string bytes;
  for (std::size_t i = 0; i < outer; ++i) bytes += whole.text().substr(i * row + begin, size);
  return Blob::of(std::move(bytes));
}

// Of a map that is made in cells.
std::int64_t width_of(const std::string& map, const Plan& plan) {
  std::int64_t width = 0;
  for (const Partition& partition : plan.partitions) {
    for (const cnn::Value& output : partition.outputs) {
      const auto cell = band_of(output);
      if (cell && cell->whole == map) width = std::max(width, cell->columns.end);
    }
  }
  return width;
}

}  // namespace

std::optional<Blob> piece_of(const Blob& whole, const cnn::Value& value, const Partition& maker,
                             const Plan& plan) {
  const auto band = band_of(value);
  if (!band) {
    const auto axis = static_cast<std::size_t>(maker.slice_axis);
    if (maker.slice_axis < 0 || axis >= value.shape.size()) return std::nullopt;
    return cut_along(axis, maker.slice, value, whole);
  }
  if (band->columns.size() == 0) return cut_along(kBandAxis, band->rows, value, whole);
  cnn::Value rows = value;
  rows.shape.back() = width_of(band->whole, plan);
  const auto cut = cut_along(kBandAxis, band->rows, rows, whole);
  return cut ? cut_along(rows.shape.size() - 1, band->columns, value, *cut) : std::nullopt;
}

}  // namespace hyps::partition
