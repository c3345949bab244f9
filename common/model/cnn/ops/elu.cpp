// Elu: x where positive, else alpha * (exp(x) - 1).
#include <cmath>

#include "common/model/cnn/ops/support/pointwise.hpp"

namespace hyps::cnn::ops {

Operator elu() {
  return pointwise(
      {.type = "Elu"}, [](double x, double alpha) { return x < 0 ? alpha * std::expm1(x) : x; },
      Real{"alpha", 1});
}

}  // namespace hyps::cnn::ops
