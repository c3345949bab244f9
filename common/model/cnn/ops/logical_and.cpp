// And: both of two bool tensors.
#include <functional>

#include "common/model/cnn/ops/support/broadcasting.hpp"

namespace hyps::cnn::ops {

Operator logical_and() {
  return comparison({.type = "And"}, Comparable::booleans, std::logical_and<>{});
}

}  // namespace hyps::cnn::ops
