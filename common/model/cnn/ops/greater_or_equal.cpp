// GreaterOrEqual: a >= b. Since opset 12.
#include <functional>

#include "common/model/cnn/ops/support/broadcasting.hpp"

namespace hyps::cnn::ops {

Operator greater_or_equal() {
  return comparison({.type = "GreaterOrEqual", .opset_min = 12}, Comparable::numbers,
                    std::greater_equal<>{});
}

}  // namespace hyps::cnn::ops
