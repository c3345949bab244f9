// LeakyRelu: x where positive, else alpha * x.
#include "common/model/cnn/ops/support/pointwise.hpp"

namespace hyps::cnn::ops {

Operator leaky_relu() {
  constexpr Real alpha{"alpha", 0.01F};
  const auto kernel = [=](const NodeContext& context) {
    return UnaryKernel{UnaryKernel::Function::leaky_relu, context.real(alpha.name, alpha.otherwise),
                       0};
  };
  return pointwise(
      {.type = "LeakyRelu", .kernel = kernel},
      [](float x, float slope) { return x < 0 ? slope * x : x; }, alpha);
}

}  // namespace hyps::cnn::ops
