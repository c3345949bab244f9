// ThresholdedRelu: x where above alpha, else 0. Since opset 10.
#include "common/model/cnn/ops/support/pointwise.hpp"

namespace hyps::cnn::ops {

Operator thresholded_relu() {
  return pointwise(
      {.type = "ThresholdedRelu", .opset_min = 10},
      [](double x, double alpha) { return x > alpha ? x : 0; }, Real{"alpha", 1});
}

}  // namespace hyps::cnn::ops
