// Walking tensors that broadcast to one shape, a row of the last axis at a time: the work for each
// element is then one addition an operand.
#pragma once

#include <vector>

#include "common/model/cnn/ops/support/position.hpp"

namespace hyps::cnn::ops {

class BroadcastRows {
 public:
  // REQUIRES: each of `shapes` broadcasts to `shape`.
  BroadcastRows(const std::vector<Shape>& shapes, const Shape& shape);

  // visit(at), for every element in row-major order; at(i) is where operand i has its own.
  template <typename Visit>
  void for_each(const Visit& visit) const {
    std::vector<std::int64_t> first(strides_.size());
    for_each_position(outer_, [&](const Shape& position) {
      for (std::size_t i = 0; i < strides_.size(); ++i) first[i] = offset_of(position, strides_[i]);
      for (std::int64_t k = 0; k < length_; ++k) {
        visit([&](std::size_t i) { return static_cast<std::size_t>(first[i] + k * steps_[i]); });
      }
    });
  }

 private:
  Shape outer_;
  std::int64_t length_ = 1;
  std::vector<Shape> strides_;       // over outer_
  std::vector<std::int64_t> steps_;  // between neighbours of a row: 1, or 0 where it is repeated
};

}  // namespace hyps::cnn::ops
