// Log: the natural logarithm. (oneDNN's is off by 2e-5 near 1, so it is no kernel.)
#include <cmath>

#include "common/model/cnn/ops/support/pointwise.hpp"

namespace hyps::cnn::ops {

Operator log() {
  return pointwise({.type = "Log"}, [](double x) { return std::log(x); });
}

}  // namespace hyps::cnn::ops
