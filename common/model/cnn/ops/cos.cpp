// Cos: the cosine of an angle in radians.
#include <cmath>

#include "common/model/cnn/ops/support/pointwise.hpp"

namespace hyps::cnn::ops {

Operator cos() {
  return pointwise({.type = "Cos"}, [](double x) { return std::cos(x); });
}

}  // namespace hyps::cnn::ops
