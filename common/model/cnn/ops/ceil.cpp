// Ceil: the smallest integer that is not below x.
#include <cmath>

#include "common/model/cnn/ops/support/pointwise.hpp"

namespace hyps::cnn::ops {

Operator ceil() {
  return pointwise({.type = "Ceil"}, [](double x) { return std::ceil(x); });
}

}  // namespace hyps::cnn::ops
