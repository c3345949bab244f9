// Tanh: the hyperbolic tangent.
#include <cmath>

#include "common/model/cnn/ops/support/pointwise.hpp"

namespace hyps::cnn::ops {

Operator tanh() {
  return pointwise({.type = "Tanh", .kernel = unary_kernel(UnaryKernel::Function::tanh)},
                   [](double x) { return std::tanh(x); });
}

}  // namespace hyps::cnn::ops
