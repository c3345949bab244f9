#include "common/plan/partition/bands.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>

#include "common/plan/partition/tile_graph.hpp"

namespace hyps::partition {

namespace {

using cnn::Range;
using cnn::Value;

std::optional<std::int64_t> whole_number(std::string_view text) {
  std::int64_t number = -1;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
  if (error != std::errc() || end != text.data() + text.size() || number < 0) return std::nullopt;
  return number;
}

// "12-40"
std::optional<Range> range_in(std::string_view text) {
  const std::size_t dash = text.find('-');
  if (dash == std::string_view::npos) return std::nullopt;
  const auto begin = whole_number(text.substr(0, dash));
  const auto end = whole_number(text.substr(dash + 1));
  if (!begin || !end || *begin >= *end) return std::nullopt;
  return Range{*begin, *end};
}

bool is_beside(const Band& before, const Band& band) {
  return band.rows == before.rows && band.columns.size() > 0 &&
         band.columns.begin == before.columns.end;
}

bool follows(const Band& before, const Band& band) {
  return band.whole == before.whole &&
         (is_beside(before, band) || band.rows.begin == before.rows.end);
}

// Where a band lies in a map that begins where `first` does.
void put(const Band& band, const cnn::Tensor& tensor, const Band& first, const Value& map,
         std::vector<std::byte>& bytes) {
  const auto planes = static_cast<std::size_t>(map.shape[0] * map.shape[1]);
  const auto height = static_cast<std::size_t>(map.shape[kTileAxis]);
  const std::size_t row = bytes.size() / (planes * height);
  const auto rows = static_cast<std::size_t>(band.rows.size());
  const std::size_t own = tensor.data.size() / (planes * rows);
  const auto top = static_cast<std::size_t>(band.rows.begin - first.rows.begin);
  const auto left = static_cast<std::size_t>(band.columns.begin - first.columns.begin);
  const std::size_t offset = left == 0 ? 0 : left * row / static_cast<std::size_t>(map.shape[3]);
  for (std::size_t plane = 0; plane < planes; ++plane) {
    for (std::size_t y = 0; y < rows; ++y) {
      const auto from = tensor.data.bytes().subspan((plane * rows + y) * own, own);
      std::copy(
          from.begin(), from.end(),
          bytes.begin() + static_cast<std::ptrdiff_t>((plane * height + top + y) * row + offset));
    }
  }
}

}  // namespace

Cell cell_of(const Partition& tile) {
  Cell cell{tile.slice};
  for (const Value& output : tile.outputs) {
    const auto part = band_of(output);
    if (!part || part->columns.size() == 0) return {tile.slice};
    const bool is_first = cell.columns.size() == 0;
    cell.columns = is_first ? part->columns : cnn::hull({cell.columns}, {part->columns})[0];
  }
  return cell;
}

std::string name_of(const Band& band) {
  const std::string rows = fmt::format("{}#{}-{}", band.whole, band.rows.begin, band.rows.end);
  if (band.columns.size() == 0) return rows;
  return fmt::format("{}x{}-{}", rows, band.columns.begin, band.columns.end);
}

std::optional<Band> band_named(const std::string& name) {
  const std::size_t mark = name.rfind('#');
  if (mark == std::string::npos) return std::nullopt;
  const std::string_view part = std::string_view(name).substr(mark + 1);
  const std::size_t times = part.find('x');
  const auto rows = range_in(part.substr(0, times));
  if (!rows) return std::nullopt;
  Band band{name.substr(0, mark), *rows};
  if (times == std::string_view::npos) return band;
  const auto columns = range_in(part.substr(times + 1));
  if (!columns) return std::nullopt;
  band.columns = *columns;
  return band;
}

std::optional<Band> band_of(const Value& value) {
  auto band = band_named(value.name);
  if (!band) return std::nullopt;
  const cnn::Shape& shape = value.shape;
  const bool has_rows = shape.size() > kTileAxis && shape[kTileAxis] == band->rows.size();
  const bool has_columns =
      band->columns.size() == 0 || (shape.size() > 3 && shape[3] == band->columns.size());
  return has_rows && has_columns ? band : std::nullopt;
}

std::vector<Value> joined_bands(const std::vector<Value>& values) {
  std::vector<Value> joined;
  std::optional<Band> first;
  std::optional<Band> last;
  for (const Value& value : values) {
    const auto band = band_of(value);
    if (band && last && follows(*last, *band)) {
      if (!is_beside(*last, *band)) {
        joined.back().shape[kTileAxis] += band->rows.size();
      } else if (band->rows == first->rows) {
        joined.back().shape[3] += band->columns.size();
      }
    } else {
      joined.push_back(value);
      if (band) joined.back().name = band->whole;
      first = band;
    }
    last = band;
  }
  return joined;
}

std::vector<cnn::Tensor> cut_into_bands(const std::vector<Value>& values,
                                        const std::vector<cnn::Tensor>& tensors) {
  std::vector<cnn::Tensor> cut;
  std::optional<Band> last;
  std::size_t whole = 0;
  std::int64_t row = 0;  // of it, where the next band begins
  for (const Value& value : values) {
    const auto band = band_of(value);
    if (!(band && last && follows(*last, *band))) {
      if (!cut.empty()) ++whole;
      row = 0;
    }
    last = band;
    cnn::Region region = cnn::whole_region(tensors[whole].shape);
    if (band) region[0] = {row, row + band->rows.size()};
    if (band) row += band->rows.size();
    cut.push_back(cnn::crop(tensors[whole], region));
  }
  return cut;
}

std::vector<cnn::Tensor> join_bands(const std::vector<Value>& values,
                                    const std::vector<cnn::Tensor>& tensors) {
  std::vector<cnn::Tensor> joined;
  std::size_t i = 0;
  for (const Value& whole : joined_bands(values)) {
    const auto first = band_of(values[i]);
    if (!first || values[i].shape == whole.shape) {
      joined.push_back(tensors[i++]);
      continue;
    }
    std::vector<std::byte> bytes(static_cast<std::size_t>(whole.bytes()));
    std::optional<Band> band = first;
    do {
      put(*band, tensors[i], *first, whole, bytes);
      const Band last = *band;
      band = ++i < values.size() ? band_of(values[i]) : std::nullopt;
      if (band && !follows(last, *band)) band.reset();
    } while (band);
    joined.push_back({whole.type, whole.shape, Blob::of(std::move(bytes))});
  }
  return joined;
}

bool gives_bands(const Partition& partition) {
  return std::any_of(partition.outputs.begin(), partition.outputs.end(),
                     [](const Value& value) { return band_of(value).has_value(); });
}

}  // namespace hyps::partition
