#include "common/model/cnn/ops/support/pooling.hpp"

#include <algorithm>

#include "common/model/cnn/limits.hpp"
#include "common/model/cnn/ops/support/slicing.hpp"
#include "common/model/cnn/ops/support/tiling.hpp"

namespace hyps::cnn::ops {

namespace {

Operator starting_after_pixels(Operator op) {
  op.role = LayerRole::starts;
  op.pooling = true;
  return op.inheriting({.slice = slice_channels});
}

Values infer_global_pool(const NodeContext& context) {
  HYPS_CHECK(check_floats(context));
  HYPS_CHECK(check_rank(context, 0, 3, 5));
  HYPS_CHECK(check_filled(context));
  Shape shape = context.shape(0);
  std::fill(shape.begin() + 2, shape.end(), 1);
  return one_map(context, std::move(shape));
}

Kernel global_pool_kernel(const NodeContext& context, PoolKernel::Kind kind) {
  // Engines add the taps up one by one in float32: so many are still exact enough.
  constexpr std::int64_t kMostAveraged = 256;
  const Shape& shape = context.shape(0);
  if (kind != PoolKernel::Kind::max && extent_product(shape, 2, shape.size()) > kMostAveraged) {
    return ReduceKernel{ReduceKernel::Function::mean, 2, shape.size()};
  }
  const Shape ones(shape.size() - 2, 1);
  const Shape zeros(shape.size() - 2, 0);
  return PoolKernel{kind, {{shape.begin() + 2, shape.end()}, ones, ones, zeros, zeros}};
}

}  // namespace

Operator pooling(const Operator& op) {
  const auto tile = [](const NodeContext& context, const Region& output) {
    return tile_pool(context, pool_axes(context), output);
  };
  return starting_after_pixels(
      op.inheriting({.outputs = infer_pool, .flops = pool_flops, .tile = tile}));
}

Values infer_pool(const NodeContext& context) {
  HYPS_CHECK(check_floats(context));
  HYPS_CHECK(check_rank(context, 0, 3, 5));
  HYPS_TRY(const WindowAxes axes, window_axes(context, context.integers("kernel_shape"), true));
  return one_map(context, window_output(context, context.shape(0)[1], axes));
}

WindowAxes pool_axes(const NodeContext& context) {
  return window_axes(context, context.integers("kernel_shape"), true).value();
}

std::int64_t pool_flops(const NodeContext& context) {
  std::int64_t flops = output_elements(context);
  for (const std::int64_t extent : context.integers("kernel_shape")) {
    flops = capped_product({flops, extent});
  }
  return flops;
}

std::optional<NodeTile> tile_pool(const NodeContext& context, const WindowAxes& axes,
                                  const Region& output) {
  auto tile = tile_windows(context, axes, output);
  if (!tile) return std::nullopt;
  for (std::size_t i = 0; i < axes.size(); ++i) {
    const bool padded = output[i].begin * axes[i].stride < axes[i].pad_begin;
    if (padded && axes[i].dilation > tile->inputs[0][i].size()) return std::nullopt;
  }
  return tile;
}

Operator global_pooling(const Operator& op, PoolKernel::Kind kind,
                        float (*reduce)(std::span<const float> plane)) {
  const auto kernel = [=](const NodeContext& context) { return global_pool_kernel(context, kind); };
  const auto reference = [=](const NodeContext& context, const Operands& inputs) {
    const Shape& shape = context.shape(0);
    const auto plane = static_cast<std::size_t>(extent_product(shape, 2, shape.size()));
    const auto x = inputs[0]->f32();
    std::vector<float> y;
    for (std::size_t begin = 0; begin < x.size(); begin += plane) {
      y.push_back(reduce(x.subspan(begin, plane)));
    }
    return std::vector{Tensor::floats(context.outputs[0].shape, std::move(y))};
  };
  return starting_after_pixels(op.inheriting({.outputs = infer_global_pool,
                                              .flops = input_elements,
                                              .reference = reference,
                                              .kernel = kernel}));
}

}  // namespace hyps::cnn::ops
