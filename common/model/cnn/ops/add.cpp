// Add: broadcast as in numpy.
#include "common/model/cnn/ops/support/broadcasting.hpp"

namespace hyps::cnn::ops {

Operator add() {
  return arithmetic({.type = "Add"}, BinaryKernel::Function::add,
                    [](auto a, auto b) { return a + b; });
}

}  // namespace hyps::cnn::ops
