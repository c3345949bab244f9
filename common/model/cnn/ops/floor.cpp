// Floor: the largest integer that is not above x.
#include <cmath>

#include "common/model/cnn/ops/support/pointwise.hpp"

namespace hyps::cnn::ops {

Operator floor() {
  return pointwise({.type = "Floor"}, [](double x) { return std::floor(x); });
}

}  // namespace hyps::cnn::ops
