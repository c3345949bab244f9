// ReduceMean: the average over some axes.
#include "common/model/cnn/ops/support/reduction.hpp"

namespace hyps::cnn::ops {

Operator reduce_mean() {
  return reduction(
      {.type = "ReduceMean", .kernel = reduce_kernel(ReduceKernel::Function::mean)}, 0,
      [](double so_far, double x) { return so_far + x; },
      [](double sum, double n) { return sum / n; });
}

}  // namespace hyps::cnn::ops
