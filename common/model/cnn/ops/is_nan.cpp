// IsNaN: whether each element is not a number.
#include <cmath>

#include "common/model/cnn/ops/support/pointwise.hpp"

namespace hyps::cnn::ops {

Operator is_nan() {
  return predicate({.type = "IsNaN", .opset_min = 9}, [](const NodeContext& /*context*/) {
    return [](float x) { return std::isnan(x); };
  });
}

}  // namespace hyps::cnn::ops
