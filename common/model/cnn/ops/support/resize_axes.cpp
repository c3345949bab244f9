#include "common/model/cnn/ops/support/resize_axes.hpp"

#include <algorithm>
#include <cmath>

#include "common/model/cnn/limits.hpp"
#include "common/model/cnn/ops/support/resize_mix.hpp"
#include "common/model/cnn/ops/support/resize_tiling.hpp"
#include "common/model/cnn/ops/support/slicing.hpp"

namespace hyps::cnn::ops {

namespace {

Values infer_resized(const NodeContext& context, const Result<ResizePlan>& plan) {
  if (!plan) return plan.error();
  HYPS_CHECK(check_map(context));
  Shape shape;
  for (const ResizeAxis& axis : plan->axes) shape.push_back(axis.output);
  return one_map(context, std::move(shape));
}

ResizeKernel::Filter filter_of(const ResizePlan& plan, const ResizeAxis& axis) {
  ResizeKernel::Filter filter;
  for (std::int64_t output = 0; output < axis.output; ++output) {
    const Mix mix = leaves_alone(plan, axis) ? Mix{{output}, {1}} : mix_of(plan, axis, output);
    filter.taps = mix.from.size();
    filter.sources.insert(filter.sources.end(), mix.from.begin(), mix.from.end());
    for (const double weight : mix.weights) filter.weights.push_back(static_cast<float>(weight));
  }
  return filter;
}

// Antialiasing and cropping vary the number of taps, so they stay with the reference.
Kernel resize_kernel(const ResizePlan& plan) {
  constexpr std::int64_t kLongestFilter = 1 << 16;
  const auto& axes = plan.axes;
  if (axes.size() != 4 || plan.antialias || plan.coordinates == Coordinates::tf_crop_and_resize ||
      !leaves_alone(plan, axes[0]) || !leaves_alone(plan, axes[1]) ||
      std::max(axes[2].output, axes[3].output) > kLongestFilter) {
    return ReferenceKernel{};
  }
  // The kernel resizes the columns first. That intermediate result must not dwarf both maps.
  if (axes[2].output < axes[2].input && axes[3].output > axes[3].input) return ReferenceKernel{};
  return ResizeKernel{filter_of(plan, axes[2]), filter_of(plan, axes[3])};
}

}  // namespace

Operator resampling(Operator op, PlanOf plan_of) {
  const auto outputs = [=](const NodeContext& context) {
    return infer_resized(context, plan_of(context));
  };
  const auto flops = [=](const NodeContext& context) {
    return resize_flops(context, plan_of(context).value());
  };
  const auto reference = [=](const NodeContext& context, const Operands& inputs) {
    return std::vector{resize(*inputs[0], plan_of(context).value())};
  };
  const auto kernel = [=](const NodeContext& context) {
    return resize_kernel(plan_of(context).value());
  };
  const auto slice = [=](const NodeContext& context, int axis, Range range) {
    return slice_resized(context, plan_of(context).value(), axis, range);
  };
  const auto tile = [=](const NodeContext& context, const Region& output) {
    return tile_resized(context, plan_of(context).value(), output);
  };
  op.role = LayerRole::leads;
  return op.inheriting({.outputs = outputs,
                        .flops = flops,
                        .reference = reference,
                        .kernel = kernel,
                        .slice = slice,
                        .tile = tile});
}

Result<std::vector<ResizeAxis>> axes_by_scales(const NodeContext& context,
                                               const std::vector<float>& scales) {
  const Shape& shape = context.shape(0);
  if (scales.size() != shape.size()) {
    return context.error("scales has " + std::to_string(scales.size()) + " numbers, the input " +
                         std::to_string(shape.size()) + " axes");
  }
  std::vector<ResizeAxis> axes;
  for (std::size_t i = 0; i < shape.size(); ++i) {
    const auto scale = static_cast<double>(scales[i]);
    // In float32, as ONNX does: 5 times 1.4 is 7.
    const double output = static_cast<double>(std::floor(static_cast<float>(shape[i]) * scales[i]));
    if (!(scale > 0) || !(output <= static_cast<double>(kMaxTensorBytes))) {
      return context.error("scale " + std::to_string(scales[i]) + " does not fit an extent of " +
                           std::to_string(shape[i]));
    }
    axes.push_back({shape[i], static_cast<std::int64_t>(output), scale, 0, 1});
  }
  return axes;
}

Result<std::vector<ResizeAxis>> axes_by_sizes(const NodeContext& context,
                                              const std::vector<std::int64_t>& sizes) {
  const Shape& shape = context.shape(0);
  if (sizes.size() != shape.size()) {
    return context.error("sizes has " + std::to_string(sizes.size()) + " numbers, the input " +
                         std::to_string(shape.size()) + " axes");
  }
  std::vector<ResizeAxis> axes;
  for (std::size_t i = 0; i < shape.size(); ++i) {
    if (sizes[i] < 1 || sizes[i] > kMaxTensorBytes) {
      return context.error("size " + std::to_string(sizes[i]) + " is out of bounds");
    }
    axes.push_back(
        {shape[i], sizes[i], static_cast<double>(sizes[i]) / static_cast<double>(shape[i]), 0, 1});
  }
  return axes;
}

std::optional<NodeSlice> slice_resized(const NodeContext& context, const ResizePlan& plan, int axis,
                                       Range range) {
  if (!is_part_of_output(context, axis, range)) return std::nullopt;
  if (!leaves_alone(plan, plan.axes[static_cast<std::size_t>(axis)])) return std::nullopt;
  return slice_first_input(context, axis, range);
}

}  // namespace hyps::cnn::ops
