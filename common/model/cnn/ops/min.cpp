// Min: one or more inputs, broadcast as in numpy.
#include "common/model/cnn/ops/support/broadcasting.hpp"

namespace hyps::cnn::ops {

Operator min() {
  return arithmetic({.type = "Min", .forms = {{.inputs = {1, kAny}}}},
                    BinaryKernel::Function::minimum, [](auto a, auto b) { return b < a ? b : a; });
}

}  // namespace hyps::cnn::ops
