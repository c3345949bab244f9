// HardSigmoid: alpha * x + beta, kept within 0 and 1.
#include <algorithm>

#include "common/model/cnn/ops/support/pointwise.hpp"

namespace hyps::cnn::ops {

Operator hard_sigmoid() {
  constexpr Real kAlpha{"alpha", 0.2F};
  constexpr Real kBeta{"beta", 0.5F};
  const auto kernel = [=](const NodeContext& context) {
    return UnaryKernel{UnaryKernel::Function::hard_sigmoid,
                       context.real(kAlpha.name, kAlpha.otherwise),
                       context.real(kBeta.name, kBeta.otherwise)};
  };
  return pointwise(
      {.type = "HardSigmoid", .kernel = kernel},
      [](double x, double alpha, double beta) {
        return std::max(0.0, std::min(1.0, alpha * x + beta));
      },
      kAlpha, kBeta);
}

}  // namespace hyps::cnn::ops
