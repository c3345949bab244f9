// Run-length encoded masks for instance and semantic segmentation.
#pragma once

#include <array>
#include <vector>

#include "common/model/cnn/graph.hpp"
#include "common/vision/image/placement.hpp"

namespace hyps::answer {

// A grid of width x height cells that is stretched over `box`, in pixels of the image.
struct Mask {
  std::array<double, 4> box{};
  int width = 0;
  int height = 0;
  std::vector<int> runs;  // Row-major. They alternate between outside and inside, in that order.
};

// The part of `box`, in pixels of the input, where the weighted sum of the prototypes is positive.
// REQUIRES: `prototypes` is a nonempty float32 tensor of 1 x weights x H x W, and `box` is finite.
Mask instance_mask(const cnn::Tensor& prototypes, const std::vector<double>& weights,
                   const std::array<double, 4>& box, const image::Placement& placement);

struct Segment {
  int id = 0;
  double area = 0;  // As a fraction of the mask's box.
  Mask mask;
};

// Whether `output` could hold class scores or a class number for each pixel.
bool is_class_map(const cnn::Value& output);

// The classes that occur, largest first. Fails if the map does not have the input's proportions.
Result<std::vector<Segment>> segments_of(const cnn::Tensor& map, const image::Placement& placement);

}  // namespace hyps::answer
