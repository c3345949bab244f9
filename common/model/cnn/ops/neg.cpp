// Neg: -x, of numbers of any type.
#include "common/model/cnn/ops/support/pointwise.hpp"

namespace hyps::cnn::ops {

Operator neg() {
  return pointwise_number({.type = "Neg"}, [](auto x) { return -x; });
}

}  // namespace hyps::cnn::ops
