// Tensors of a fixed shape that hold smaller ones, for a graph that adapts (README.md, "Canvases").
#pragma once

#include "common/model/cnn/tensor.hpp"

namespace hyps::cnn {

// The part of a canvas that holds values. It begins at the canvas's origin.
struct UsedPart {
  Shape shape;                 // As it lies on the canvas. All extents are 0 if there is no value.
  bool is_transposed = false;  // The canvas's rows are the columns of the feature map.

  [[nodiscard]] bool is_empty() const { return element_count(shape) == 0; }
  bool operator==(const UsedPart&) const = default;
};

// The value of a canvas outside its used part. No network computes it, and it is as good as zero.
float filler(bool is_transposed);

// Any tensor that does not end in a filler is used in full.
UsedPart used_part(const Tensor& canvas);

// REQUIRES: `map` is float32 [N,C,H,W], and fits. If it is transposed, a column remains unused.
Tensor on_canvas(const Tensor& map, const Shape& canvas, bool is_transposed);
Tensor empty_canvas(const Shape& canvas);

}  // namespace hyps::cnn
