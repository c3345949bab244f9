#include "common/model/engine/max_pool.hpp"

#include <algorithm>
#include <array>
#include <limits>

#include "common/model/engine/vectors.hpp"

namespace hyps::engine {
namespace {

constexpr std::int64_t kFloats = 1024;  // of a row of the map at a time

// The largest of `rows` rows, `next` floats apart. Most windows have two or three.
template <int lanes, int rows>
HYPS_INLINE void take_rows(const float* x, std::int64_t next, std::int64_t floats, float* largest) {
  for (std::int64_t i = 0; i < floats; i += lanes) {
    VectorOf<lanes> most = load<lanes>(x + i);
#pragma GCC unroll 3
    for (int row = 1; row < rows; ++row) {
      const VectorOf<lanes> value = load<lanes>(x + row * next + i);
      most = if_less(most, value, value, most);
    }
    store<lanes>(largest + i, most);
  }
}

template <int lanes>
HYPS_INLINE void take_column(const float* x, std::int64_t rows, std::int64_t next,
                             std::int64_t floats, float* largest) {
  if (rows == 3) return take_rows<lanes, 3>(x, next, floats, largest);
  if (rows == 2) return take_rows<lanes, 2>(x, next, floats, largest);
  take_rows<lanes, 1>(x, next, floats, largest);
  for (std::int64_t row = 1; row < rows; ++row) {
    const float* from = x + row * next;
    for (std::int64_t i = 0; i < floats; i += lanes) {
      const VectorOf<lanes> value = load<lanes>(from + i);
      const VectorOf<lanes> most = load<lanes>(largest + i);
      store<lanes>(largest + i, if_less(most, value, value, most));
    }
  }
}

// `count` pixels from column `first` on.
template <int lanes>
HYPS_INLINE void compute_part(const MaxPool& pool, const float* x, std::int64_t row,
                              std::int64_t first, std::int64_t count, float* y) {
  const auto& [rows, columns, block] = pool;
  const auto top = std::max<std::int64_t>(rows.begin(row), 0);
  const auto bottom = std::min(rows.begin(row) + rows.kernel, rows.length);
  const auto begin = columns.begin(first);
  const auto end = columns.begin(first + count - 1) + columns.kernel;
  std::array<float, kFloats>
      largest;  // NOLINT(*-member-init): of each column from `begin` to `end`
  const auto left = std::max<std::int64_t>(begin, 0);
  const auto right = std::min(end, columns.length);
  constexpr float kLeast = -std::numeric_limits<float>::infinity();
  std::fill_n(largest.data(), (left - begin) * block, kLeast);
  std::fill_n(largest.data() + (right - begin) * block, (end - right) * block, kLeast);
  take_column<lanes>(x + (top * columns.length + left) * block, bottom - top,
                     columns.length * block, (right - left) * block,
                     largest.data() + (left - begin) * block);
  for (std::int64_t pixel = 0; pixel < count; ++pixel) {
    for (std::int64_t channel = 0; channel < block; channel += lanes) {
      const float* from = largest.data() + pixel * columns.stride * block + channel;
      VectorOf<lanes> most = load<lanes>(from);
      for (std::int64_t i = 1; i < columns.kernel; ++i) {
        const VectorOf<lanes> value = load<lanes>(from + i * block);
        most = if_less(most, value, value, most);
      }
      store<lanes>(y + (first + pixel) * block + channel, most);
    }
  }
}

std::int64_t pixels_at_a_time(const MaxPool& pool) {
  return (kFloats / pool.block - pool.columns.kernel) / pool.columns.stride + 1;
}

template <int lanes>
HYPS_INLINE void compute_parts(const MaxPool& pool, const float* x, std::int64_t row, float* y) {
  const auto most = pixels_at_a_time(pool);
  for (std::int64_t first = 0; first < pool.columns.results; first += most) {
    compute_part<lanes>(pool, x, row, first, std::min(most, pool.columns.results - first), y);
  }
}

#if defined(__x86_64__)
[[gnu::target("avx2")]] void compute_by_8(const MaxPool& pool, const float* x, std::int64_t row,
                                          float* y) {
  compute_parts<8>(pool, x, row, y);
}
[[gnu::target("avx512f")]] void compute_by_16(const MaxPool& pool, const float* x, std::int64_t row,
                                              float* y) {
  compute_parts<16>(pool, x, row, y);
}
#endif

}  // namespace

bool fits(const MaxPool& pool) {
  const auto is_inside = [](const MaxPool::Axis& axis) {
    return axis.pad_begin < axis.kernel && axis.begin(axis.results - 1) < axis.length;
  };
  return pool.block % widest_vector() == 0 && pool.columns.kernel * pool.block <= kFloats &&
         is_inside(pool.rows) && is_inside(pool.columns);
}

void compute_row(const MaxPool& pool, const float* x, std::int64_t row, float* y) {
#if defined(__x86_64__)
  static const int kWidest = widest_vector();
  if (kWidest == 16) return compute_by_16(pool, x, row, y);
  if (kWidest == 8) return compute_by_8(pool, x, row, y);
#endif
  compute_parts<4>(pool, x, row, y);
}

}  // namespace hyps::engine
