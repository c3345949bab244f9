// Products of two activations, as in attention. Neither can be packed in advance, and oneDNN has
// only scalar code for them on ARM.
#include "common/model/engine/executor/vector_loop.hpp"
#include "common/model/engine/native/kernels.hpp"

namespace hyps::engine {
namespace {

// Row-major operands: y [rows, columns] = a [rows, depth] * b [depth, columns].
struct MatrixSizes {
  std::int64_t depth = 0;
  std::int64_t columns = 0;
};

// Adds left(r) times a row of `b` to each row r of the sums.
template <int lanes, int rows, int vectors, typename Left>
HYPS_INLINE void add_term(VectorOf<lanes> (&sums)[rows][vectors], const float* b,
                          const Left& left) {
  VectorOf<lanes> right[vectors];
#pragma GCC unroll 4
  for (int v = 0; v < vectors; ++v) right[v] = load<lanes>(b + v * lanes);
#pragma GCC unroll 8
  for (int r = 0; r < rows; ++r) {
#pragma GCC unroll 4
    for (int v = 0; v < vectors; ++v) sums[r][v] += left(r) * right[v];
  }
}

// Computes `rows` x `vectors` vectors of the result in registers.
template <int lanes, int rows, int vectors>
HYPS_INLINE void multiply_block(MatrixSizes sizes, float* y, const float* a, const float* b) {
  VectorOf<lanes> sums[rows][vectors] = {};
  std::int64_t k = 0;
#if defined(__aarch64__)  // It multiplies by any lane of a register, so one load serves four terms.
  for (; k + 4 <= sizes.depth; k += 4) {
    VectorOf<4> left[rows];
#pragma GCC unroll 8
    for (int r = 0; r < rows; ++r) left[r] = load<4>(a + r * sizes.depth + k);
#pragma GCC unroll 4
    for (int j = 0; j < 4; ++j, b += sizes.columns) {
      asm volatile("" : "+r"(b));  // This keeps the loads of a row together, in pairs.
      add_term<lanes>(sums, b, [&](int r) { return left[r][j]; });
    }
  }
#endif
  for (; k < sizes.depth; ++k, b += sizes.columns)
    add_term<lanes>(sums, b, [&](int r) { return a[r * sizes.depth + k]; });
#pragma GCC unroll 8
  for (int r = 0; r < rows; ++r) {
#pragma GCC unroll 4
    for (int v = 0; v < vectors; ++v) store<lanes>(y + r * sizes.columns + v * lanes, sums[r][v]);
  }
}

// The last block of each direction overlaps the one before it, so there are no partial blocks.
template <int lanes, int rows, int vectors>
HYPS_INLINE void multiply_blocks(MatrixSizes sizes, std::int64_t count, float* y, const float* a,
                                 const float* b) {
  constexpr int kWidth = lanes * vectors;
  for (std::int64_t left = 0; left < sizes.columns; left += kWidth) {
    const std::int64_t column = std::min(left, sizes.columns - kWidth);
    for (std::int64_t top = 0; top < count; top += rows) {
      const std::int64_t row = std::min(top, count - rows);
      multiply_block<lanes, rows, vectors>(sizes, y + row * sizes.columns + column,
                                           a + row * sizes.depth, b + column);
    }
  }
}

constexpr std::int64_t kNarrowestProduct = 4;

template <int lanes>
HYPS_INLINE void multiply_rows(MatrixSizes sizes, std::int64_t count, float* y, const float* a,
                               const float* b) {
#if defined(__aarch64__)  // It has 32 registers.
  constexpr int kRows = 4;
  constexpr int kVectors = 4;
#else
  constexpr int kRows = lanes == 16 ? 8 : 6;
  constexpr int kVectors = 2;
#endif
  if (count >= kRows && sizes.columns >= lanes * kVectors) {
    multiply_blocks<lanes, kRows, kVectors>(sizes, count, y, a, b);
  } else if (sizes.columns >= lanes) {
    multiply_blocks<lanes, 1, 1>(sizes, count, y, a, b);
  } else {
    multiply_blocks<kNarrowestProduct, 1, 1>(sizes, count, y, a, b);
  }
}

}  // namespace

void multiply_matrices(std::int64_t rows, std::int64_t depth, std::int64_t columns, float* y,
                       const float* a, const float* b) {
  vectorised([&]<int lanes>() { multiply_rows<lanes>({depth, columns}, rows, y, a, b); });
}

bool emit_native(Builder& builder, const Group& group, const cnn::MatMulKernel& kernel) {
  const auto& inputs = group.head.inputs;
  const std::string& output = group.outputs().front();
  const MatrixSizes sizes{builder.shape(inputs[0]).back(), builder.shape(output).back()};
  if (builder.graph().is_weight(inputs[1]) || inputs.size() > 2 || kernel.transpose_a ||
      kernel.transpose_b || kernel.alpha != 1 || !builder.is_floats(inputs[0]) ||
      !builder.is_floats(output) || sizes.columns < kNarrowestProduct) {
    return false;
  }
  cnn::Shape extents = builder.shape(output);
  extents.back() = 1;
  const Addressing a = broadcast(builder.place_plain(inputs[0]), extents);
  Addressing b = broadcast(builder.place_plain(inputs[1]), extents);
  b.strides[extents.size() - 2] = 0;
  const Place y = builder.define(output, plain_desc(builder.shape(output)));
  const auto body = [sizes](const LoopTile& tile) {
    // Consecutive rows of `a` that meet the same `b` are one matrix.
    const bool is_matrix = tile.step[1] == sizes.depth && tile.step[2] == 0;
    const std::int64_t count = is_matrix ? tile.length : 1;
    for (std::int64_t r = 0; r < tile.rows; ++r) {
      for (std::int64_t i = 0; i < tile.length; i += count) {
        const auto at = [&](std::size_t k) {
          return tile.data[k] + r * tile.row_step[k] + i * tile.step[k];
        };
        multiply_matrices(count, sizes.depth, sizes.columns, at(0), at(1), at(2));
      }
    }
  };
  const double cost = 2 * static_cast<double>(sizes.depth) * static_cast<double>(sizes.columns);
  add_loop_nest(builder, extents, {addressing_of(y), a, b}, {"product", cost, body});
  return true;
}

}  // namespace hyps::engine
