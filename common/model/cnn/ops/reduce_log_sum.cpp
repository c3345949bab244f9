// ReduceLogSum: the logarithm of the sum over some axes.
#include <cmath>

#include "common/model/cnn/ops/support/reduction.hpp"

namespace hyps::cnn::ops {

Operator reduce_log_sum() {
  return reduction(
      {.type = "ReduceLogSum"}, 0, [](double so_far, double x) { return so_far + x; },
      [](double sum, double /*n*/) { return std::log(sum); });
}

}  // namespace hyps::cnn::ops
