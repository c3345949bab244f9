// Relu: max(x, 0); NaN stays NaN.
#include "common/model/cnn/ops/support/pointwise.hpp"

namespace hyps::cnn::ops {

Operator relu() {
  return pointwise_number({.type = "Relu", .kernel = unary_kernel(UnaryKernel::Function::relu)},
                          []<typename Number>(Number x) { return x < Number(0) ? Number(0) : x; });
}

}  // namespace hyps::cnn::ops
