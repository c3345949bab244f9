// Softsign: x / (1 + |x|).
#include <cmath>

#include "common/model/cnn/ops/support/pointwise.hpp"

namespace hyps::cnn::ops {

Operator softsign() {
  return pointwise({.type = "Softsign"}, [](double x) { return x / (1 + std::fabs(x)); });
}

}  // namespace hyps::cnn::ops
