// ReduceLogSumExp: the logarithm of the sum of exp(x) over some axes.
#include <algorithm>
#include <cmath>
#include <limits>

#include "common/model/cnn/ops/support/reduction.hpp"

namespace hyps::cnn::ops {

namespace {

// The largest is taken out, so that no power overflows.
std::vector<Tensor> log_sum_exp(const NodeContext& context, const Operands& inputs) {
  const std::vector<bool> reduced = named_axes(context);
  const Shape& shape = context.outputs[0].shape;
  const auto count = static_cast<std::size_t>(element_count(shape));
  std::vector<double> largest(count, -std::numeric_limits<double>::max());
  walk_reduced(*inputs[0], reduced,
               [&](std::size_t at, double x) { largest[at] = std::max(largest[at], x); });
  std::vector<double> sums(count, 0);
  walk_reduced(*inputs[0], reduced,
               [&](std::size_t at, double x) { sums[at] += std::exp(x - largest[at]); });
  std::vector<float> y;
  for (std::size_t i = 0; i < count; ++i) {
    y.push_back(static_cast<float>(largest[i] + std::log(sums[i])));
  }
  return {Tensor::floats(shape, std::move(y))};
}

}  // namespace

Operator reduce_log_sum_exp() {
  return reduction({.type = "ReduceLogSumExp", .reference = log_sum_exp});
}

}  // namespace hyps::cnn::ops
