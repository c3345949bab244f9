// Xor: one of two bool tensors, not both.
#include <functional>

#include "common/model/cnn/ops/support/broadcasting.hpp"

namespace hyps::cnn::ops {

Operator logical_xor() {
  return comparison({.type = "Xor"}, Comparable::booleans, std::not_equal_to<>{});
}

}  // namespace hyps::cnn::ops
