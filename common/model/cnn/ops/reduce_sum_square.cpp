// ReduceSumSquare: the sum of squares over some axes.
#include "common/model/cnn/ops/support/reduction.hpp"

namespace hyps::cnn::ops {

Operator reduce_sum_square() {
  return reduction({.type = "ReduceSumSquare"}, 0,
                   [](double so_far, double x) { return so_far + x * x; });
}

}  // namespace hyps::cnn::ops
