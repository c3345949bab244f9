// HardSwish: x * clip(x / 6 + 1 / 2, 0, 1). Since opset 14.
#include <algorithm>

#include "common/model/cnn/ops/support/pointwise.hpp"

namespace hyps::cnn::ops {

Operator hard_swish() {
  return pointwise({.type = "HardSwish",
                    .opset_min = 14,
                    .kernel = unary_kernel(UnaryKernel::Function::hard_swish)},
                   [](double x) { return x * std::max(0.0, std::min(1.0, x / 6 + 0.5)); });
}

}  // namespace hyps::cnn::ops
