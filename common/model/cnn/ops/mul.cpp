// Mul: broadcast as in numpy.
#include "common/model/cnn/ops/support/broadcasting.hpp"

namespace hyps::cnn::ops {

Operator mul() {
  return arithmetic({.type = "Mul"}, BinaryKernel::Function::multiply,
                    [](auto a, auto b) { return a * b; });
}

}  // namespace hyps::cnn::ops
