#include "common/model/engine/winograd/kernels.hpp"

#include <bit>

#include "common/model/engine/vectors.hpp"

namespace hyps::engine::winograd {
namespace {

// The polynomial's points are 0, +-kA, +-kB and infinity. With kA * kB = 1 its even and odd parts
// have small whole factors, and results lose a bit less than with the usual +-1 and +-2: the
// largest error of 512 channels is 2e-6 of the largest result instead of 1.1e-5, that of the plain
// sum 1e-6.
constexpr float kA = 0.70710678F;  // of 1/2
constexpr float kB = 2 * kA;

// The compiler fuses a product with the sum that it becomes a part of, if it sees both: other
// options would give other bits. So below there is one product in a sum at most, besides those with
// powers of two, which are exact; and one that is a result is rounded before anything is added to
// it.
template <typename V>
HYPS_INLINE void set_product(V& to, float factor, const V& sum) {
#if defined(__clang__)
  to = factor * sum;  // it looks at single expressions only
#else
  to = __builtin_assoc_barrier(factor * sum);
#endif
}

// Six pixels in a row to the six points.
template <typename V>
HYPS_INLINE void turn_map(const V (&d)[6], V (&to)[6]) {
  const V even_a = d[4] - 2.0F * d[2];
  const V odd_a = d[3] - 2.0F * d[1];
  const V even_b = d[4] - 0.5F * d[2];
  const V odd_b = d[3] - 0.5F * d[1];
  to[0] = d[0] + d[4] - 2.5F * d[2];
  to[1] = even_a + kA * odd_a;
  to[2] = even_a - kA * odd_a;
  to[3] = even_b + kB * odd_b;
  to[4] = even_b - kB * odd_b;
  to[5] = d[1] + d[5] - 2.5F * d[3];
}

// Three weights in a row to the six points.
template <typename V>
HYPS_INLINE void turn_weights(const V (&w)[3], V (&to)[6]) {
  constexpr float kThird = 1.0F / 3;
  V even_a;
  V even_b;
  set_product(even_a, -kThird, 2.0F * w[0] + w[2]);
  set_product(even_b, kThird, 0.5F * w[0] + w[2]);
  to[0] = w[0];
  to[1] = even_a - (2 * kThird * kA) * w[1];
  to[2] = even_a + (2 * kThird * kA) * w[1];
  to[3] = even_b + (0.5F * kThird * kB) * w[1];
  to[4] = even_b - (0.5F * kThird * kB) * w[1];
  to[5] = w[2];
}

// The six points to four results in a row.
template <typename V>
HYPS_INLINE void turn_products(const V (&m)[6], V (&to)[4]) {
  const V even_a = m[1] + m[2];
  const V odd_a = m[1] - m[2];
  const V even_b = m[3] + m[4];
  const V odd_b = m[3] - m[4];
  to[0] = m[0] + even_a + even_b;
  set_product(to[1], kA, odd_a + 2.0F * odd_b);
  to[2] = 0.5F * even_a + 2.0F * even_b;
  to[3] = m[5] + kA * (0.5F * odd_a + 4.0F * odd_b);
}

// Reads or writes pixels in the order of rows and columns that unrolled loops name.
template <typename Float, int size>
struct Pixels {
  HYPS_INLINE explicit Pixels(const Patch<Float>& patch) {
#pragma GCC unroll 6
    for (int i = 0; i < size; ++i) {
      rows[i] = patch.first + i * patch.below;
      beside[i] = i * patch.beside;
    }
  }
  HYPS_INLINE Float* at(int y, int x) const { return rows[y] + beside[x]; }
  HYPS_INLINE void advance(int floats) {
#pragma GCC unroll 6
    for (int i = 0; i < size; ++i) rows[i] += floats;
  }
  Float* rows[size];
  std::int64_t beside[size];
};

template <int lanes, std::int64_t step>
HYPS_INLINE void take_map(const Patch<const float>& window, std::int64_t channels, float* to) {
  using V = VectorOf<lanes>;
  Pixels<const float, 6> pixels(window);
  for (const float* end = to + channels; to != end; to += lanes) {
    V columns[6][6];
#pragma GCC unroll 6
    for (int x = 0; x < 6; ++x) {
      V d[6];
#pragma GCC unroll 6
      for (int y = 0; y < 6; ++y) d[y] = load<lanes>(pixels.at(y, x));
      turn_map(d, columns[x]);
    }
#pragma GCC unroll 6
    for (int y = 0; y < 6; ++y) {
      V d[6];
      V turned[6];
#pragma GCC unroll 6
      for (int x = 0; x < 6; ++x) d[x] = columns[x][y];
      turn_map(d, turned);
#pragma GCC unroll 6
      for (int x = 0; x < 6; ++x) store<lanes>(to + (y * 6 + x) * step, turned[x]);
    }
    pixels.advance(lanes);
  }
}

template <int lanes, int vectors, std::int64_t step>
HYPS_INLINE void take_weights(const float* weights, std::int64_t channels, float* to) {
  using V = VectorOf<lanes>;
  constexpr int kColumns = lanes * vectors;
  for (const float* end = to + channels * kColumns; to != end; weights += 8 * kColumns) {
#pragma GCC unroll 1
    for (int vector = 0; vector < vectors; ++vector) {
      V columns[3][6];
#pragma GCC unroll 3
      for (int x = 0; x < 3; ++x) {
        V w[3];
#pragma GCC unroll 3
        for (int y = 0; y < 3; ++y) w[y] = load<lanes>(weights + (y * 3 + x) * kColumns);
        turn_weights(w, columns[x]);
      }
#pragma GCC unroll 6
      for (int y = 0; y < 6; ++y) {
        V w[3];
        V turned[6];
#pragma GCC unroll 3
        for (int x = 0; x < 3; ++x) w[x] = columns[x][y];
        turn_weights(w, turned);
#pragma GCC unroll 6
        for (int x = 0; x < 6; ++x) store<lanes>(to + (y * 6 + x) * step, turned[x]);
      }
      weights += lanes;
      to += lanes;
    }
  }
}

template <int lanes, int vectors, int tiles>
HYPS_INLINE void multiply_tiles(const float* map, const float* weights, std::int64_t channels,
                                bool adds, float* products) {
  using V = VectorOf<lanes>;
  constexpr int kColumns = lanes * vectors;
  V sums[tiles][vectors];
#pragma GCC unroll 16
  for (int t = 0; t < tiles; ++t) {
#pragma GCC unroll 4
    for (int v = 0; v < vectors; ++v) {
      sums[t][v] = adds ? load<lanes>(products + t * kColumns + v * lanes) : V{};
    }
  }
#if defined(__aarch64__)
  // Four channels of a tile are one load; the instruction takes a lane of them.
  for (std::int64_t c = 0; c < channels; c += 4) {
    V values[tiles];
#pragma GCC unroll 16
    for (int t = 0; t < tiles; ++t) values[t] = load<lanes>(map + t * channels + c);
#pragma GCC unroll 4
    for (int k = 0; k < 4; ++k) {
#pragma GCC unroll 4
      for (int v = 0; v < vectors; ++v) {
        const V w = load<lanes>(weights + (c + k) * kColumns + v * lanes);
#pragma GCC unroll 16
        for (int t = 0; t < tiles; ++t) sums[t][v] += values[t][k] * w;
      }
    }
  }
#else
  for (std::int64_t c = 0; c < channels; ++c) {
    V w[vectors];
#pragma GCC unroll 4
    for (int v = 0; v < vectors; ++v) w[v] = load<lanes>(weights + c * kColumns + v * lanes);
#pragma GCC unroll 16
    for (int t = 0; t < tiles; ++t) {
      const float value = map[t * channels + c];
#pragma GCC unroll 4
      for (int v = 0; v < vectors; ++v) sums[t][v] += value * w[v];
    }
  }
#endif
#pragma GCC unroll 16
  for (int t = 0; t < tiles; ++t) {
#pragma GCC unroll 4
    for (int v = 0; v < vectors; ++v) store<lanes>(products + t * kColumns + v * lanes, sums[t][v]);
  }
}

// As many tiles at a time as sums fit into registers, then what is left by powers of two.
template <int lanes, int vectors, int most>
HYPS_INLINE void multiply(const float* map, const float* weights, std::int64_t channels,
                          std::int64_t tiles, bool adds, float* products) {
  constexpr int kColumns = lanes * vectors;
  while (tiles >= most) {
    multiply_tiles<lanes, vectors, most>(map, weights, channels, adds, products);
    map += most * channels;
    products += most * kColumns;
    tiles -= most;
  }
  if constexpr (most > 1) {
    constexpr int kLess = static_cast<int>(std::bit_floor(most - 1U));
    multiply<lanes, vectors, kLess>(map, weights, channels, tiles, adds, products);
  }
}

template <int lanes, std::int64_t step>
HYPS_INLINE void give_results(const float* products, const float* bias,
                              const Patch<const float>& added, const Ending& ending,
                              const Patch<float>& results) {
  using V = VectorOf<lanes>;
  V columns[6][4];
#pragma GCC unroll 6
  for (int x = 0; x < 6; ++x) {
    V m[6];
#pragma GCC unroll 6
    for (int y = 0; y < 6; ++y) m[y] = load<lanes>(products + (y * 6 + x) * step);
    turn_products(m, columns[x]);
  }
  const Pixels<const float, 4> residuals(added);
  const Pixels<float, 4> pixels(results);
  const V shift = load<lanes>(bias);
#pragma GCC unroll 4
  for (int y = 0; y < 4; ++y) {
    V m[6];
    V turned[4];
#pragma GCC unroll 6
    for (int x = 0; x < 6; ++x) m[x] = columns[x][y];
    turn_products(m, turned);
#pragma GCC unroll 4
    for (int x = 0; x < 4; ++x) turned[x] += shift;
    if (added.first != nullptr) {
#pragma GCC unroll 4
      for (int x = 0; x < 4; ++x) turned[x] += load<lanes>(residuals.at(y, x));
    }
    finish<lanes>(turned, ending);
#pragma GCC unroll 4
    for (int x = 0; x < 4; ++x) store<lanes>(pixels.at(y, x), turned[x]);
  }
}

// `rows`: tiles whose sums fit into registers. `tiles`: those whose products for 64 outputs, 9 KB
// each, fit into the cache; a Raspberry Pi 4 has 1 MB for its four cores.
// NOLINTBEGIN(bugprone-macro-parentheses): `target` is an attribute
#define HYPS_KERNELS(name, target, lanes, vectors, rows, tiles, fewest)                      \
  namespace name {                                                                           \
  constexpr Shape kShape{lanes, (lanes) * (vectors), tiles, fewest};                         \
  target void map(const Patch<const float>& window, std::int64_t channels, float* to) {      \
    take_map<lanes, kShape.of_windows()>(window, channels, to);                              \
  }                                                                                          \
  target void weights(const float* from, std::int64_t channels, float* to) {                 \
    take_weights<lanes, vectors, kShape.of_weights()>(from, channels, to);                   \
  }                                                                                          \
  target void products(const float* from, const float* by, std::int64_t channels,            \
                       std::int64_t count, bool adds, float* to) {                           \
    multiply<lanes, vectors, rows>(from, by, channels, count, adds, to);                     \
  }                                                                                          \
  target void results(const float* from, const float* bias, const Patch<const float>& added, \
                      const Ending& ending, const Patch<float>& to) {                        \
    give_results<lanes, kShape.of_products()>(from, bias, added, ending, to);                \
  }                                                                                          \
  constexpr Kernels kAll{kShape, map, weights, products, results};                           \
  }

// NOLINTEND(bugprone-macro-parentheses)
HYPS_KERNELS(every, , 4, 2, 8, 16, 1)
#if defined(__x86_64__)
HYPS_KERNELS(avx2, [[gnu::target("avx2,fma")]], 8, 2, 6, 32, 4)
HYPS_KERNELS(avx512, [[gnu::target("avx512f,fma")]], 16, 2, 12, 32, 9)
#endif

const Kernels& chosen() {
#if defined(__x86_64__)
  if (widest_vector() == 16) return avx512::kAll;
  if (widest_vector() == 8) return avx2::kAll;
#endif
  return every::kAll;
}

}  // namespace

const Kernels& kernels() {
  static const Kernels& all = chosen();
  return all;
}

}  // namespace hyps::engine::winograd
