// Runs the body of a loop nest on vectors, with the processor's widest instruction set.
#pragma once

#include <algorithm>
#include <functional>

#include "common/model/engine/executor/loop_nest.hpp"
#include "common/model/engine/vectors.hpp"

namespace hyps::engine {

// Reads `count` floats that are `step` apart. The remaining lanes are set to `filler`.
template <int lanes>
HYPS_INLINE VectorOf<lanes> gather(const float* from, std::int64_t step, std::int64_t count,
                                   float filler = 0) {
  if (step == 0) return splat<VectorOf<lanes>>(*from);
  if (step == 1 && count == lanes) return load<lanes>(from);
  float values[lanes];
  store<lanes>(values, splat<VectorOf<lanes>>(filler));
#pragma GCC unroll 1
  for (std::int64_t i = 0; i < count; ++i) values[i] = from[i * step];
  return load<lanes>(values);
}

template <int lanes>
HYPS_INLINE void scatter(float* to, std::int64_t step, std::int64_t count, VectorOf<lanes> vector) {
  if (step == 1 && count == lanes) return store<lanes>(to, vector);
  float values[lanes];
  store<lanes>(values, vector);
#pragma GCC unroll 1
  for (std::int64_t i = 0; i < count; ++i) to[i * step] = values[i];
}

// One vector of a tile's row. Offsets are in floats, along an axis that the kernel walks itself.
template <int lanes, bool contiguous>
struct Cursor {
  using V = VectorOf<lanes>;

  [[nodiscard]] HYPS_INLINE V read(std::size_t operand, std::int64_t offset = 0) const {
    if constexpr (contiguous) return load<lanes>(row[operand] + index + offset);
    return gather<lanes>(row[operand] + index * step[operand] + offset, step[operand], count);
  }
  HYPS_INLINE void write(V vector, std::int64_t offset = 0) const {
    if constexpr (contiguous) return store<lanes>(row[0] + index + offset, vector);
    scatter<lanes>(row[0] + index * step[0] + offset, step[0], count, vector);
  }

  std::array<float*, kMaxOperands> row;
  LoopTile::Steps step;
  std::int64_t index;
  std::int64_t count;
};

// Calls body(cursor) for each vector of the tile.
template <int lanes, std::size_t operands, typename Body>
// NOLINTNEXTLINE(performance-unnecessary-value-param): the loop's stores cannot alias a copy.
HYPS_INLINE void for_each_vector(const LoopTile tile, const Body body) {
  if constexpr (lanes == 16) {  // oneDNN gives narrow groups blocks of 8 channels.
    if (tile.length == 8) return for_each_vector<8, operands>(tile, body);
  }
  bool contiguous = true;
  for (std::size_t k = 0; k < operands; ++k) contiguous &= tile.step[k] == 1;
  const std::int64_t full = contiguous ? tile.length / lanes * lanes : 0;
  auto row = tile.data;
  for (std::int64_t r = 0; r < tile.rows; ++r) {
    for (std::size_t k = 0; k < operands; ++k) row[k] = tile.data[k] + r * tile.row_step[k];
    for (std::int64_t i = 0; i < full; i += lanes)
      body(Cursor<lanes, true>{row, tile.step, i, lanes});
    for (std::int64_t i = full; i < tile.length; i += lanes) {
      body(Cursor<lanes, false>{row, tile.step, i, std::min<std::int64_t>(lanes, tile.length - i)});
    }
  }
}

// A loop body that calls body(cursor) for each vector of the first `operands` operands.
template <std::size_t operands, typename Body>
std::function<void(const LoopTile&)> by_vectors(const Body& body) {
  return [body](const LoopTile& tile) {
    vectorised([&]<int lanes>() { for_each_vector<lanes, operands>(tile, body); });
  };
}

// A loop body that calls body<lanes>(pointers) for each element, with one pointer per operand. It
// suits kernels that vectorise along their own axis.
template <typename Body>
std::function<void(const LoopTile&)> by_elements(Body body) {
  return [body](const LoopTile& tile) {
    vectorised([&]<int lanes>() {
      for (std::int64_t r = 0; r < tile.rows; ++r) {
        for (std::int64_t i = 0; i < tile.length; ++i) {
          auto data = tile.data;
          for (std::size_t k = 0; k < kMaxOperands; ++k)
            data[k] += r * tile.row_step[k] + i * tile.step[k];
          body.template operator()<lanes>(data);
        }
      }
    });
  };
}

// Calls body(index, count) for each vector of `length` elements. Only the last one can be partial.
template <int lanes, typename Body>
HYPS_INLINE void for_each_chunk(std::int64_t length, const Body& body) {
  std::int64_t i = 0;
  for (; i + lanes <= length; i += lanes) body(i, lanes);
  if (i < length) body(i, length - i);
}

// Combines the lanes pairwise. `combine` must work on vectors of any width.
template <int lanes, typename Combine>
HYPS_INLINE float fold_lanes(VectorOf<lanes> vector, const Combine& combine) {
  if constexpr (lanes == 4) {
    vector = combine(vector, __builtin_shufflevector(vector, vector, 2, 3, 0, 1));
    return combine(vector, __builtin_shufflevector(vector, vector, 1, 0, 3, 2))[0];
  } else {
    float values[lanes];
    store<lanes>(values, vector);
    return fold_lanes<lanes / 2>(
        combine(load<lanes / 2>(values), load<lanes / 2>(values + lanes / 2)), combine);
  }
}

}  // namespace hyps::engine
