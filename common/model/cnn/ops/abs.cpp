// Abs: the magnitude, of numbers of any type.
#include <cmath>

#include "common/model/cnn/ops/support/pointwise.hpp"

namespace hyps::cnn::ops {

Operator abs() {
  return pointwise_number({.type = "Abs", .kernel = unary_kernel(UnaryKernel::Function::abs)},
                          [](auto x) {
                            using std::abs;
                            return abs(x);
                          });
}

}  // namespace hyps::cnn::ops
