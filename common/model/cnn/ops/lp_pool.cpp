// LpPool: the p-norm of each window; 1 to 3 spatial axes, ceil_mode and dilations (opset 18).
#include <algorithm>
#include <cmath>

#include "common/model/cnn/limits.hpp"
#include "common/model/cnn/ops/support/pooling.hpp"

namespace hyps::cnn::ops {

namespace {

Values infer_lp_pool(const NodeContext& context) {
  constexpr std::int64_t kMostPower = 64;
  const std::int64_t p = context.integer("p", 2);
  if (p < 1 || p > kMostPower) {
    return context.error("p is " + std::to_string(p) + ", allowed are 1 to " +
                         std::to_string(kMostPower));
  }
  return infer_pool(context);
}

// The root of the sum of powers; of parts of the largest, whose powers cannot overflow.
double norm_of(double p, const PoolWindow& window) {
  double largest = 0;
  window.for_each([&](double x) { largest = std::max(largest, std::fabs(x)); });
  if (largest == 0 || !std::isfinite(largest)) return largest;
  double sum = 0;
  window.for_each([&](double x) { sum += std::pow(std::fabs(x) / largest, p); });
  return largest * std::pow(sum, 1 / p);
}

std::vector<Tensor> norm_windows(const NodeContext& context, const Operands& inputs) {
  const auto p = static_cast<double>(context.integer("p", 2));
  return pool_windows(context, *inputs[0], [&](const PoolWindow& window) {
    if (p > 2) return static_cast<float>(norm_of(p, window));
    double sum = 0;
    window.for_each([&](double x) { sum += p == 2 ? x * x : std::fabs(x); });
    return static_cast<float>(p == 2 ? std::sqrt(sum) : sum);
  });
}

// A power of more than two costs as much as some fifty multiplications.
std::int64_t lp_pool_flops(const NodeContext& context) {
  return capped_product({pool_flops(context), context.integer("p", 2) > 2 ? 50 : 1});
}

}  // namespace

Operator lp_pool() {
  using enum AttributeKind;
  return pooling(
      {.type = "LpPool",
       .forms = {{.attributes = window_attributes({{"ceil_mode", integer}, {"p", integer}})}},
       .outputs = infer_lp_pool,
       .flops = lp_pool_flops,
       .reference = norm_windows});
}

}  // namespace hyps::cnn::ops
