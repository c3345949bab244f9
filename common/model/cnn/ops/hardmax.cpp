// Hardmax: 1 where the first of the largest is, else 0.
#include "common/model/cnn/ops/support/softmax.hpp"

namespace hyps::cnn::ops {

namespace {

void mark_largest(const float* x, float* y, std::int64_t length, std::int64_t step) {
  std::int64_t best = 0;
  for (std::int64_t i = 1; i < length; ++i) {
    if (x[i * step] > x[best * step]) best = i;
  }
  for (std::int64_t i = 0; i < length; ++i) y[i * step] = i == best ? 1.0F : 0.0F;
}

}  // namespace

Operator hardmax() {
  return normalising_runs({.type = "Hardmax", .flops = output_elements}, mark_largest);
}

}  // namespace hyps::cnn::ops
