// Sub: broadcast as in numpy.
#include "common/model/cnn/ops/support/broadcasting.hpp"

namespace hyps::cnn::ops {

Operator sub() {
  return arithmetic({.type = "Sub"}, BinaryKernel::Function::subtract,
                    [](auto a, auto b) { return a - b; });
}

}  // namespace hyps::cnn::ops
