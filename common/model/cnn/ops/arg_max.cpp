// ArgMax: where along one axis the largest is, as int64.
#include "common/model/cnn/ops/support/reduction.hpp"

namespace hyps::cnn::ops {

Operator arg_max() {
  return extreme({.type = "ArgMax"}, [](auto x, auto best) { return x > best; });
}

}  // namespace hyps::cnn::ops
