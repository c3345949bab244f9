// MaxPool: 1 to 3 spatial axes, dilations, ceil_mode. The optional Indices output is refused.
#include <algorithm>
#include <limits>

#include "common/model/cnn/ops/support/pooling.hpp"

namespace hyps::cnn::ops {

namespace {

Values infer_max_pool(const NodeContext& context) {
  if (context.integer("storage_order", 0) != 0) {
    return context.unsupported("storage_order 1 (column major) is not supported");
  }
  return infer_pool(context);
}

std::vector<Tensor> largest_of_windows(const NodeContext& context, const Operands& inputs) {
  return pool_windows(context, *inputs[0], [](const PoolWindow& window) {
    float best = -std::numeric_limits<float>::infinity();
    window.for_each([&](float x) { best = std::max(best, x); });
    return best;
  });
}

Kernel max_pool_kernel(const NodeContext& context) {
  return PoolKernel{PoolKernel::Kind::max, kernel_window(pool_axes(context))};
}

}  // namespace

Operator max_pool() {
  using enum AttributeKind;
  return pooling({.type = "MaxPool",
                  .forms = {{.attributes = window_attributes(
                                 {{"ceil_mode", integer}, {"storage_order", integer}})}},
                  .refused_output = "Indices",
                  .outputs = infer_max_pool,
                  .reference = largest_of_windows,
                  .kernel = max_pool_kernel});
}

}  // namespace hyps::cnn::ops
