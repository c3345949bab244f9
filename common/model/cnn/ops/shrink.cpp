// Shrink: x moved towards 0 by bias where |x| > lambd, else 0. Since opset 9.
#include "common/model/cnn/ops/support/pointwise.hpp"

namespace hyps::cnn::ops {

Operator shrink() {
  return pointwise(
      {.type = "Shrink", .opset_min = 9},
      [](double x, double bias, double lambd) {
        return x < -lambd ? x + bias : x > lambd ? x - bias : 0;
      },
      Real{"bias", 0}, Real{"lambd", 0.5F});
}

}  // namespace hyps::cnn::ops
