// Sum: one or more inputs, broadcast as in numpy.
#include "common/model/cnn/ops/support/broadcasting.hpp"

namespace hyps::cnn::ops {

Operator sum() {
  return arithmetic({.type = "Sum", .forms = {{.inputs = {1, kAny}}}}, BinaryKernel::Function::add,
                    [](auto a, auto b) { return a + b; });
}

}  // namespace hyps::cnn::ops
