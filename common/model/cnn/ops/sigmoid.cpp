// Sigmoid: 1 / (1 + exp(-x)).
#include <cmath>

#include "common/model/cnn/ops/support/pointwise.hpp"

namespace hyps::cnn::ops {

Operator sigmoid() {
  return pointwise({.type = "Sigmoid", .kernel = unary_kernel(UnaryKernel::Function::sigmoid)},
                   [](double x) { return 1 / (1 + std::exp(-x)); });
}

}  // namespace hyps::cnn::ops
