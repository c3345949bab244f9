// ReduceMin: the smallest over some axes.
#include <algorithm>
#include <limits>

#include "common/model/cnn/ops/support/reduction.hpp"

namespace hyps::cnn::ops {

Operator reduce_min() {
  return number_reduction({.type = "ReduceMin"}, std::numeric_limits<double>::infinity(),
                          [](auto so_far, auto x) { return std::min(so_far, x); });
}

}  // namespace hyps::cnn::ops
