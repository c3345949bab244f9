// Softplus: log(1 + exp(x)), without overflow.
#include <algorithm>
#include <cmath>

#include "common/model/cnn/ops/support/pointwise.hpp"

namespace hyps::cnn::ops {

Operator softplus() {
  return pointwise({.type = "Softplus"},
                   [](double x) { return std::max(x, 0.0) + std::log1p(std::exp(-std::fabs(x))); });
}

}  // namespace hyps::cnn::ops
