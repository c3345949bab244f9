// Sin: the sine of an angle in radians.
#include <cmath>

#include "common/model/cnn/ops/support/pointwise.hpp"

namespace hyps::cnn::ops {

Operator sin() {
  return pointwise({.type = "Sin"}, [](double x) { return std::sin(x); });
}

}  // namespace hyps::cnn::ops
