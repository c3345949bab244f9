// ReduceProd: the product over some axes.
#include "common/model/cnn/ops/support/reduction.hpp"

namespace hyps::cnn::ops {

Operator reduce_prod() {
  return number_reduction({.type = "ReduceProd"}, 1,
                          [](auto so_far, auto x) { return so_far * x; });
}

}  // namespace hyps::cnn::ops
