// GlobalMaxPool: the largest of each channel of each image.
#include <algorithm>

#include "common/model/cnn/ops/support/pooling.hpp"

namespace hyps::cnn::ops {

Operator global_max_pool() {
  return global_pooling(
      {.type = "GlobalMaxPool"}, PoolKernel::Kind::max,
      [](std::span<const float> plane) { return *std::max_element(plane.begin(), plane.end()); });
}

}  // namespace hyps::cnn::ops
