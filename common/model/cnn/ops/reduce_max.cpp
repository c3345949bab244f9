// ReduceMax: the largest over some axes.
#include <algorithm>
#include <limits>

#include "common/model/cnn/ops/support/reduction.hpp"

namespace hyps::cnn::ops {

Operator reduce_max() {
  return number_reduction(
      {.type = "ReduceMax", .kernel = reduce_kernel(ReduceKernel::Function::maximum)},
      -std::numeric_limits<double>::infinity(),
      [](auto so_far, auto x) { return std::max(so_far, x); });
}

}  // namespace hyps::cnn::ops
