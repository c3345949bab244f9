// Sign: -1, 0 or 1, of numbers of any type. Since opset 9. NaN stays NaN.
#include "common/model/cnn/ops/support/pointwise.hpp"

namespace hyps::cnn::ops {

Operator sign() {
  return pointwise_number({.type = "Sign", .opset_min = 9}, [](auto x) {
    return x > 0 ? 1 : x < 0 ? -1 : x;
  });
}

}  // namespace hyps::cnn::ops
