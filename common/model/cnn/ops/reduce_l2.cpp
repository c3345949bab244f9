// ReduceL2: the root of the sum of squares over some axes.
#include <cmath>

#include "common/model/cnn/ops/support/reduction.hpp"

namespace hyps::cnn::ops {

Operator reduce_l2() {
  return reduction(
      {.type = "ReduceL2"}, 0, [](double so_far, double x) { return so_far + x * x; },
      [](double squares, double /*n*/) { return std::sqrt(squares); });
}

}  // namespace hyps::cnn::ops
