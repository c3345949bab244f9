// Erf: the error function, of which exporters build Gelu.
#include <cmath>

#include "common/model/cnn/ops/support/pointwise.hpp"

namespace hyps::cnn::ops {

Operator erf() {
  return pointwise({.type = "Erf", .opset_min = 9}, [](double x) { return std::erf(x); });
}

}  // namespace hyps::cnn::ops
