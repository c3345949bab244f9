// Max: one or more inputs, broadcast as in numpy.
#include "common/model/cnn/ops/support/broadcasting.hpp"

namespace hyps::cnn::ops {

Operator max() {
  return arithmetic({.type = "Max", .forms = {{.inputs = {1, kAny}}}},
                    BinaryKernel::Function::maximum, [](auto a, auto b) { return a < b ? b : a; });
}

}  // namespace hyps::cnn::ops
