// Operators that normalise runs of a map by their own mean and deviation, then scale and shift.
#pragma once

#include <span>
#include <vector>

#include "common/model/cnn/ops/support/check.hpp"

namespace hyps::cnn::ops {

Operator normalisation(const Operator& op);

struct Spread {
  double mean = 0;
  double deviation = 1;  // sqrt(variance + epsilon)
};
Spread spread_of(const NodeContext& context, std::span<const float> x);

// Appends to y each value's distance from the mean in deviations, scaled and shifted.
void normalise(std::span<const float> x, const Spread& spread, float scale, float shift,
               std::vector<float>& y);

// Of so many channels together, with a scale and a shift for so many.
std::vector<Tensor> normalise_channels(const NodeContext& context, const Operands& inputs,
                                       std::int64_t together, std::int64_t scaled);

}  // namespace hyps::cnn::ops
