// Equal: a == b.
#include <functional>

#include "common/model/cnn/ops/support/broadcasting.hpp"

namespace hyps::cnn::ops {

Operator equal() { return comparison({.type = "Equal"}, Comparable::anything, std::equal_to<>{}); }

}  // namespace hyps::cnn::ops
