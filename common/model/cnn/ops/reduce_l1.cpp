// ReduceL1: the sum of magnitudes over some axes.
#include <cmath>

#include "common/model/cnn/ops/support/reduction.hpp"

namespace hyps::cnn::ops {

Operator reduce_l1() {
  return reduction({.type = "ReduceL1"}, 0,
                   [](double so_far, double x) { return so_far + std::fabs(x); });
}

}  // namespace hyps::cnn::ops
