// Softmax, LogSoftmax and Hardmax. Before opset 13 the input is flattened to two axes at `axis` and
// the whole second one is normalised; since 13 only `axis` is.
#pragma once

#include <vector>

#include "common/model/cnn/ops/support/check.hpp"

namespace hyps::cnn::ops {

// The input as [outer, length, inner]. REQUIRES: the outputs were inferred.
SoftmaxKernel softmax_extents(const NodeContext& context);

// normalise(x, y, length, step) for each run that is normalised: `length` elements, `step` apart.
using NormaliseRun = void (*)(const float* x, float* y, std::int64_t length, std::int64_t step);
Operator normalising_runs(const Operator& op, NormaliseRun normalise);

// The logarithm of the sum of the powers, in two parts that do not overflow.
struct PowerSum {
  double largest = 0;
  double sum = 0;  // of exp(x - largest)
};
PowerSum power_sum(const float* x, std::int64_t length, std::int64_t step);

}  // namespace hyps::cnn::ops
