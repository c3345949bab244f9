#include "common/model/engine/executor/copy.hpp"

#include "common/model/engine/executor/maps.hpp"
#include "common/model/engine/executor/vector_loop.hpp"

namespace hyps::engine {
namespace {

void transpose_4x4(float* to, std::int64_t to_step, const float* from, std::int64_t from_step) {
  const auto a = load<4>(from);
  const auto b = load<4>(from + from_step);
  const auto c = load<4>(from + 2 * from_step);
  const auto d = load<4>(from + 3 * from_step);
  const auto ab_low = __builtin_shufflevector(a, b, 0, 4, 1, 5);
  const auto ab_high = __builtin_shufflevector(a, b, 2, 6, 3, 7);
  const auto cd_low = __builtin_shufflevector(c, d, 0, 4, 1, 5);
  const auto cd_high = __builtin_shufflevector(c, d, 2, 6, 3, 7);
  store<4>(to, __builtin_shufflevector(ab_low, cd_low, 0, 1, 4, 5));
  store<4>(to + to_step, __builtin_shufflevector(ab_low, cd_low, 2, 3, 6, 7));
  store<4>(to + 2 * to_step, __builtin_shufflevector(ab_high, cd_high, 0, 1, 4, 5));
  store<4>(to + 3 * to_step, __builtin_shufflevector(ab_high, cd_high, 2, 3, 6, 7));
}

// Copies part of a tile one float at a time, with the longer side innermost.
void copy_scalars(const LoopTile& tile, cnn::Range rows, cnn::Range columns) {
  auto outer = tile.row_step;
  auto inner = tile.step;
  if (columns.size() < 4) {
    std::swap(rows, columns);
    std::swap(outer, inner);
  }
  for (auto r = rows.begin; r < rows.end; ++r) {
    float* to = tile.data[0] + r * outer[0];
    const float* from = tile.data[1] + r * outer[1];
    for (auto i = columns.begin; i < columns.end; ++i) to[i * inner[0]] = from[i * inner[1]];
  }
}

// Works in patches that use whole cache lines on both sides, and few enough lines to stay cached.
void copy_transposed(const LoopTile& tile) {
  constexpr std::int64_t kPatch = 16;
  const std::int64_t rows = tile.rows / 4 * 4;
  const std::int64_t length = tile.length / 4 * 4;
  const std::int64_t to_step = tile.row_step[0];
  const std::int64_t from_step = tile.step[1];
  float* const to = tile.data[0];
  const float* const from = tile.data[1];
  for (std::int64_t top = 0; top < rows; top += kPatch) {
    const std::int64_t bottom = std::min(top + kPatch, rows);
    for (std::int64_t left = 0; left < length; left += kPatch) {
      const std::int64_t right = std::min(left + kPatch, length);
      for (std::int64_t r = top; r < bottom; r += 4) {
        for (std::int64_t i = left; i < right; i += 4) {
          transpose_4x4(to + r * to_step + i, to_step, from + i * from_step + r, from_step);
        }
      }
    }
  }
  copy_scalars(tile, {0, rows}, {length, tile.length});
  copy_scalars(tile, {rows, tile.rows}, {0, tile.length});
}

void copy_tile(const LoopTile& tile) {
  if (tile.step[0] == 1 && tile.step[1] == 1 && tile.length >= 4) {
    vectorised([&]<int lanes>() {
      for_each_vector<lanes, 2>(tile, [](const auto& at) { at.write(at.read(1)); });
    });
  } else if (tile.step[0] == 1 && tile.row_step[1] == 1) {
    copy_transposed(tile);
  } else {
    copy_scalars(tile, {0, tile.rows}, {0, tile.length});
  }
}

// A single channel is both plain and channels-last; it counts as plain.
bool is_channels_last(const Desc& desc) { return pixels_of(desc) && dims_of(desc)[1] > 1; }

}  // namespace

void add_copy(Builder& builder, const cnn::Shape& extents, const Addressing& to,
              const Addressing& from) {
  add_loop_nest(builder, extents, {to, from}, {"copy", kMoveCost, copy_tile});
}

LoopKernel after_copy(LoopKernel kernel) {
  kernel.body = [body = std::move(kernel.body)](const LoopTile& tile) {
    constexpr std::int64_t kColumns = 64;
    for (std::int64_t left = 0; left < tile.length; left += kColumns) {
      LoopTile part = tile;
      part.length = std::min(kColumns, tile.length - left);
      for (const std::size_t k : {0U, 1U}) part.data[k] += left * tile.step[k];
      copy_tile(part);
      part.data[1] = part.data[0];
      part.row_step[1] = part.row_step[0];
      part.step[1] = part.step[0];
      body(part);
    }
  };
  return kernel;
}

void add_fill(Builder& builder, const cnn::Shape& extents, const Addressing& to, float value) {
  const auto fill = [value]<typename Cursor>(const Cursor& at) {
    at.write(splat<typename Cursor::V>(value));
  };
  add_loop_nest(builder, extents, {to}, {"fill", kMoveCost / 2, by_vectors<1>(fill)});
}

void clear_padding(Builder& builder, const Place& place) {
  Addressing last = addressing_of(place);
  cnn::Shape extents = dims_of(place.desc);
  if (last.block == 1 || extents[1] % last.block == 0) return;
  last.advance(1, extents[1] / last.block * last.block);
  extents[1] = last.block;
  add_fill(builder, extents, last, 0);
}

Desc layout_like(const Desc& like, const cnn::Shape& shape) {
  if (const auto blocked = blocked_desc(shape, channel_block(like))) return *blocked;
  return is_channels_last(like) ? channels_last(shape) : plain_desc(shape);
}

Place define_like(Builder& builder, const std::string& value, const Desc& like) {
  if (is_channels_last(like)) return define_last(builder, value);
  Place place = builder.define(value, layout_like(like, builder.shape(value)));
  clear_padding(builder, place);
  return place;
}

}  // namespace hyps::engine
