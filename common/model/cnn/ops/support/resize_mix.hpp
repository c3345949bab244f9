// Which inputs of an axis each output is mixed from, and with which weights.
#pragma once

#include <array>
#include <vector>

#include "common/model/cnn/ops/support/resize.hpp"

namespace hyps::cnn::ops {

// What one output of one axis is mixed from.
struct Mix {
  std::vector<std::int64_t> from;
  std::vector<double> weights;  // as many
  bool outside = false;         // of what tf_crop_and_resize may look at

  bool operator==(const Mix&) const = default;
};

// Keys' cubic, for the neighbours at -1, 0, 1 and 2 of a point `r` behind neighbour 0.
std::array<double, 4> cubic_weights(double a, double r);

Mix mix_of(const ResizePlan& plan, const ResizeAxis& axis, std::int64_t output);

}  // namespace hyps::cnn::ops
