// ArgMin: where along one axis the smallest is, as int64.
#include "common/model/cnn/ops/support/reduction.hpp"

namespace hyps::cnn::ops {

Operator arg_min() {
  return extreme({.type = "ArgMin"}, [](auto x, auto best) { return x < best; });
}

}  // namespace hyps::cnn::ops
