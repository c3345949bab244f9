// Loops over the elements of several tensors, each in its own layout.
//
// The nest follows the destination's memory order and merges loops that are contiguous in every
// operand. A kernel implements only the two innermost loops, so it serves all layouts.
#pragma once

#include <array>
#include <functional>
#include <string>
#include <vector>

#include "common/model/engine/executor/builder.hpp"

namespace hyps::engine {

// Where the elements of a tensor are, in floats. Index i of the blocked axis is at
// i / block * stride + i % block; every other axis contributes i * stride.
struct Addressing {
  BufferId buffer = 0;
  std::int64_t offset = 0;
  cnn::Shape strides;
  std::int64_t block = 1;
  std::size_t blocked_axis = 1;

  // Moves the origin. REQUIRES: on the blocked axis, `index` is a multiple of the block.
  void advance(std::size_t axis, std::int64_t index) {
    offset += (axis == blocked_axis ? index / block : index) * strides[axis];
  }
};

Addressing addressing_of(const Place& place);
// The operand repeated to `extents`, by NumPy's rules. REQUIRES: a blocked place has their rank.
Addressing broadcast(const Place& place, const cnn::Shape& extents);

inline constexpr std::size_t kMaxOperands = 4;

// The two innermost loops. Element i of a row of operand k is at
// data[k] + row * row_step[k] + i * step[k].
struct LoopTile {
  using Steps = std::array<std::int64_t, kMaxOperands>;
  std::int64_t rows = 1;
  std::int64_t length = 1;
  std::array<float*, kMaxOperands> data{};
  Steps row_step{};
  Steps step{};
};

struct LoopKernel {
  std::string name;
  double cost = 0;  // Of one element, in operations of a convolution.
  std::function<void(const LoopTile&)> body;
};

// The cost of reading and writing one element.
inline constexpr double kMoveCost = 16;

// Adds a step that runs the kernel over `extents`. Operand 0 is the destination. A kernel that
// walks an axis itself, such as a reduction, passes 1 as its extent. REQUIRES: all blocked operands
// have the same block and blocked axis.
void add_loop_nest(Builder& builder, const cnn::Shape& extents,
                   const std::vector<Addressing>& operands, LoopKernel kernel);

}  // namespace hyps::engine
