// Relu: max(x, 0); NaN stays NaN.
#include "common/model/cnn/ops/support/pointwise.hpp"

namespace hyps::cnn::ops {

Operator relu() {
  return pointwise({.type = "Relu", .kernel = unary_kernel(UnaryKernel::Function::relu)},
                   [](float x) { return x < 0 ? 0 : x; });
}

}  // namespace hyps::cnn::ops
