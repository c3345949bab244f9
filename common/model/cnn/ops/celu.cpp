// Celu: Elu whose slope is continuous: alpha * (exp(x / alpha) - 1) where negative. Since opset 12.
#include <cmath>

#include "common/model/cnn/ops/support/pointwise.hpp"

namespace hyps::cnn::ops {

Operator celu() {
  return pointwise(
      {.type = "Celu", .opset_min = 12},
      [](double x, double alpha) { return x < 0 ? alpha * std::expm1(x / alpha) : x; },
      Real{"alpha", 1});
}

}  // namespace hyps::cnn::ops
