// Sqrt: the square root; NaN of what is negative.
#include <cmath>

#include "common/model/cnn/ops/support/pointwise.hpp"

namespace hyps::cnn::ops {

Operator sqrt() {
  return pointwise({.type = "Sqrt", .kernel = unary_kernel(UnaryKernel::Function::sqrt)},
                   [](double x) { return std::sqrt(x); });
}

}  // namespace hyps::cnn::ops
