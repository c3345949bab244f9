// LessOrEqual: a <= b. Since opset 12.
#include <functional>

#include "common/model/cnn/ops/support/broadcasting.hpp"

namespace hyps::cnn::ops {

Operator less_or_equal() {
  return comparison({.type = "LessOrEqual", .opset_min = 12}, Comparable::numbers,
                    std::less_equal<>{});
}

}  // namespace hyps::cnn::ops
