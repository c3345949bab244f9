// LogSoftmax: x - log(sum of exp(x)). (oneDNN's is off by 1e-6 where the result is 0.)
#include <cmath>

#include "common/model/cnn/ops/support/softmax.hpp"

namespace hyps::cnn::ops {

namespace {

void log_softmax_run(const float* x, float* y, std::int64_t length, std::int64_t step) {
  const PowerSum powers = power_sum(x, length, step);
  const double shift = powers.largest + std::log(powers.sum);
  for (std::int64_t i = 0; i < length; ++i) {
    y[i * step] = static_cast<float>(static_cast<double>(x[i * step]) - shift);
  }
}

}  // namespace

Operator log_softmax() { return normalising_runs({.type = "LogSoftmax"}, log_softmax_run); }

}  // namespace hyps::cnn::ops
