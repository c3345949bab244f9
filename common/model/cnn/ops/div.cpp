// Div: broadcast as in numpy. Integers are cut towards zero; by zero gives 0.
#include "common/model/cnn/ops/support/broadcasting.hpp"

namespace hyps::cnn::ops {

Operator div() {
  return arithmetic({.type = "Div"}, BinaryKernel::Function::divide,
                    [](auto a, auto b) { return a / b; });
}

}  // namespace hyps::cnn::ops
