// Softmax: exp(x) / sum of exp(x).
#include "common/model/cnn/ops/support/softmax.hpp"

#include <cmath>

namespace hyps::cnn::ops {

namespace {

void softmax_run(const float* x, float* y, std::int64_t length, std::int64_t step) {
  const PowerSum powers = power_sum(x, length, step);
  for (std::int64_t i = 0; i < length; ++i) {
    const double power = std::exp(static_cast<double>(x[i * step]) - powers.largest);
    y[i * step] = static_cast<float>(power / powers.sum);
  }
}

}  // namespace

Operator softmax() {
  return normalising_runs({.type = "Softmax", .kernel = softmax_extents}, softmax_run);
}

}  // namespace hyps::cnn::ops
