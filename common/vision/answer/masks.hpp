// Run-length encoded masks for instance and semantic segmentation.
#pragma once

#include <vector>

#include "common/model/cnn/graph.hpp"
#include "common/vision/image/placement.hpp"
#include "common/vision/types/image_result.hpp"

namespace hyps::answer {

// The part of `box`, in pixels of the input, where the weighted sum of the prototypes is positive.
// REQUIRES: `prototypes` is a nonempty float32 tensor of 1 x weights x H x W, and `box` is finite.
Mask instance_mask(const cnn::Tensor& prototypes, const std::vector<double>& weights,
                   const Box& box, const image::Placement& placement);

// Whether `output` could hold class scores or a class number for each pixel.
bool is_class_map(const cnn::Value& output);

// The classes that occur, largest first. Fails if the map does not have the input's proportions.
// Sets `*is_cut` if it leaves out the smallest ones.
Result<std::vector<Detection>> segments_of(const cnn::Tensor& map,
                                           const image::Placement& placement,
                                           bool* is_cut = nullptr);

}  // namespace hyps::answer
