// Round: to the nearest integer, halves to the even one.
#include <cmath>

#include "common/model/cnn/ops/support/pointwise.hpp"

namespace hyps::cnn::ops {

Operator round() {
  return pointwise({.type = "Round", .opset_min = 11}, [](double x) { return std::nearbyint(x); });
}

}  // namespace hyps::cnn::ops
