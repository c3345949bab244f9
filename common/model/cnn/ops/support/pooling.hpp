// Operators that make one number of what lies under a window, or of a whole plane.
#pragma once

#include <span>
#include <vector>

#include "common/model/cnn/ops/support/window.hpp"

namespace hyps::cnn::ops {

// AveragePool, LpPool, MaxPool. Their windows are the attributes of window_attributes and
// ceil_mode.
Operator pooling(const Operator& op);

// REQUIRES: infer_pool passed, for pool_axes.
Values infer_pool(const NodeContext& context);
WindowAxes pool_axes(const NodeContext& context);
std::int64_t pool_flops(const NodeContext& context);
// nullopt too where the region's map is so small that infer_pool refuses it.
// REQUIRES: `axes` are those of the node, or have fewer taps.
std::optional<NodeTile> tile_pool(const NodeContext& context, const WindowAxes& axes,
                                  const Region& output);

struct PoolWindow {
  const WindowVolume& axes;
  const TapVolume& taps;
  std::span<const float> plane;

  // visit(x), for every element of the plane under the window.
  template <typename Visit>
  void for_each(const Visit& visit) const {
    for_each_tap(axes, taps, [&](std::int64_t at, std::int64_t /*tap*/) {
      visit(plane[static_cast<std::size_t>(at)]);
    });
  }
};

// reduce(window) gives one output element.
template <typename Reduce>
std::vector<Tensor> pool_windows(const NodeContext& context, const Tensor& x,
                                 const Reduce& reduce) {
  const WindowVolume axes = volume_of(pool_axes(context));
  const auto plane = static_cast<std::size_t>(axes[0].input * axes[1].input * axes[2].input);
  const Shape& shape = context.outputs[0].shape;
  std::vector<float> y;
  y.reserve(static_cast<std::size_t>(element_count(shape)));
  for (std::size_t begin = 0; begin < x.f32().size(); begin += plane) {
    const auto values = x.f32().subspan(begin, plane);
    for_each_window(axes, [&](const TapVolume& taps) {
      y.push_back(reduce(PoolWindow{axes, taps, values}));
    });
  }
  return {Tensor::floats(shape, std::move(y))};
}

// GlobalAveragePool, GlobalMaxPool.
Operator global_pooling(const Operator& op, PoolKernel::Kind kind,
                        float (*reduce)(std::span<const float> plane));

}  // namespace hyps::cnn::ops
