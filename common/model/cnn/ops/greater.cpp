// Greater: a > b.
#include <functional>

#include "common/model/cnn/ops/support/broadcasting.hpp"

namespace hyps::cnn::ops {

Operator greater() {
  return comparison({.type = "Greater"}, Comparable::numbers, std::greater<>{});
}

}  // namespace hyps::cnn::ops
