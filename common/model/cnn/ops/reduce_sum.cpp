// ReduceSum: the sum over some axes.
#include "common/model/cnn/ops/support/reduction.hpp"

namespace hyps::cnn::ops {

Operator reduce_sum() {
  return number_reduction({.type = "ReduceSum",
                           .forms = reduction_forms(13),
                           .kernel = reduce_kernel(ReduceKernel::Function::sum)},
                          0, [](auto so_far, auto x) { return so_far + x; });
}

}  // namespace hyps::cnn::ops
