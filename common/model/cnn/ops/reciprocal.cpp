// Reciprocal: 1 / x.
#include "common/model/cnn/ops/support/pointwise.hpp"

namespace hyps::cnn::ops {

Operator reciprocal() {
  return pointwise({.type = "Reciprocal"}, [](double x) { return 1 / x; });
}

}  // namespace hyps::cnn::ops
