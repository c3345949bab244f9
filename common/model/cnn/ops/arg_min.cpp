// ArgMin: where along one axis the smallest is, as int64.
#include "common/model/cnn/ops/support/reduction.hpp"

namespace hyps::cnn::ops {

Operator arg_min() {
  return extreme({.type = "ArgMin"}, [](float x, float best) { return x < best; });
}

}  // namespace hyps::cnn::ops
