// Exp: e to the power of x.
#include <cmath>

#include "common/model/cnn/ops/support/pointwise.hpp"

namespace hyps::cnn::ops {

Operator exp() {
  return pointwise({.type = "Exp", .kernel = unary_kernel(UnaryKernel::Function::exp)},
                   [](double x) { return std::exp(x); });
}

}  // namespace hyps::cnn::ops
