// Operators that only move elements, of any type.
#pragma once

#include <vector>

#include "common/model/cnn/ops/support/check.hpp"
#include "common/model/cnn/ops/support/elements.hpp"
#include "common/model/cnn/ops/support/position.hpp"

namespace hyps::cnn::ops {

// The same elements in the same order under another shape (Flatten, Reshape).
Operator view(const Operator& op);
// No copy is needed where the data is a map.
Kernel view_kernel(const NodeContext& context);
// Whether the input and all outputs are non-empty float32 tensors, which fast kernels require.
bool moves_floats(const NodeContext& context);
// Reads every axis of the first input in full and in order.
std::vector<StridedKernel::Axis> identity_axes(const NodeContext& context);

// A tensor of x's type and of shape `shape` whose elements are, for every position of `walk` in
// row-major order, x's element at start + position * strides. A stride of 0 repeats.
// REQUIRES: walk has as many elements as shape, and never leaves x.
Tensor strided(const Tensor& x, const Shape& shape, const Shape& walk, const Shape& strides,
               std::int64_t start = 0);

// Whether pixels can be moved in blocks of so many rows and columns: their product fits.
inline bool is_block(std::int64_t block) { return block >= 1 && block <= 1 << 15; }

// Axes of `shape` in the order of `permutation`.
Shape permuted(const Shape& shape, const Shape& permutation);

// x seen as `seen`, its axes reordered, seen as `shape`.
Tensor rearranged(const Tensor& x, const Shape& seen, const Shape& permutation, const Shape& shape);

// The tensor that consists of `outer` times the parts that add(o, append) appends, as bytes.
template <typename Add>
Tensor assembled(const Value& output, std::int64_t outer, const Add& add) {
  std::vector<std::byte> bytes;
  bytes.reserve(static_cast<std::size_t>(output.bytes()));
  const auto append = [&](const Tensor& from, std::size_t at, std::size_t size) {
    const auto part = from.data.bytes().subspan(at, size);
    bytes.insert(bytes.end(), part.begin(), part.end());
  };
  if (output.bytes() == 0) outer = 0;  // however many empty parts there are
  for (std::int64_t o = 0; o < outer; ++o) add(static_cast<std::size_t>(o), append);
  return {output.type, output.shape, Blob::of(std::move(bytes))};
}

}  // namespace hyps::cnn::ops
