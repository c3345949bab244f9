// Mish: x * tanh(softplus(x)). Since opset 18.
#include <algorithm>
#include <cmath>

#include "common/model/cnn/ops/support/pointwise.hpp"

namespace hyps::cnn::ops {

Operator mish() {
  return pointwise({.type = "Mish", .opset_min = 18}, [](double x) {
    return x * std::tanh(std::max(x, 0.0) + std::log1p(std::exp(-std::fabs(x))));
  });
}

}  // namespace hyps::cnn::ops
