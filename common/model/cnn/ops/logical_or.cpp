// Or: either of two bool tensors.
#include <functional>

#include "common/model/cnn/ops/support/broadcasting.hpp"

namespace hyps::cnn::ops {

Operator logical_or() {
  return comparison({.type = "Or"}, Comparable::booleans, std::logical_or<>{});
}

}  // namespace hyps::cnn::ops
