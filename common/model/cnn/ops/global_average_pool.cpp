// GlobalAveragePool: the mean of each channel of each image.
#include "common/model/cnn/ops/support/pooling.hpp"

namespace hyps::cnn::ops {

Operator global_average_pool() {
  return global_pooling({.type = "GlobalAveragePool"}, PoolKernel::Kind::average_without_pads,
                        [](std::span<const float> plane) {
                          double sum = 0;
                          for (const float value : plane) sum += static_cast<double>(value);
                          return static_cast<float>(sum / static_cast<double>(plane.size()));
                        });
}

}  // namespace hyps::cnn::ops
