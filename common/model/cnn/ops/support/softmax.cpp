#include "common/model/cnn/ops/support/softmax.hpp"

#include <algorithm>
#include <cmath>

#include "common/model/cnn/limits.hpp"
#include "common/model/cnn/ops/support/slicing.hpp"
#include "common/model/cnn/ops/support/tiling.hpp"

namespace hyps::cnn::ops {

namespace {

bool flattens(const NodeContext& context) { return context.opset < 13; }

Result<std::size_t> normalised_axis(const NodeContext& context) {
  return axis_of(context, flattens(context) ? 1 : -1);
}

Values infer_runs(const NodeContext& context) {
  HYPS_CHECK(normalised_axis(context));
  return like_first_input(context);
}

// Maximum, difference, power, sum, quotient.
std::int64_t runs_flops(const NodeContext& context) {
  return capped_product({5, output_elements(context)});
}

std::vector<Tensor> normalise_runs(const NodeContext& context, const Tensor& x,
                                   NormaliseRun normalise) {
  const SoftmaxKernel extents = softmax_extents(context);
  std::vector<float> y(x.f32().size());
  for (std::int64_t o = 0; o < extents.outer; ++o) {
    for (std::int64_t i = 0; i < extents.inner; ++i) {
      const std::int64_t first = o * extents.length * extents.inner + i;
      normalise(x.f32().data() + first, y.data() + first, extents.length, extents.inner);
    }
  }
  return {Tensor::floats(x.shape, std::move(y))};
}

// Not along what is normalised.
std::optional<NodeSlice> slice_runs(const NodeContext& context, int axis, Range range) {
  const auto own = static_cast<int>(normalised_axis(context).value());
  const bool normalised = axis == own || (flattens(context) && axis > own);
  if (normalised) return std::nullopt;
  return slice_first_input(context, axis, range);
}

// Where batch or channels are normalised, not rows or columns.
std::optional<NodeTile> tile_runs(const NodeContext& context, const Region& output) {
  if (flattens(context) || normalised_axis(context).value() >= 2) return std::nullopt;
  return tile_first_input(context, output);
}

}  // namespace

SoftmaxKernel softmax_extents(const NodeContext& context) {
  const Shape& shape = context.shape(0);
  const std::size_t axis = normalised_axis(context).value();
  const std::size_t end = flattens(context) ? shape.size() : axis + 1;
  return {extent_product(shape, 0, axis), extent_product(shape, axis, end),
          extent_product(shape, end, shape.size())};
}

Operator normalising_runs(const Operator& op, NormaliseRun normalise) {
  const auto reference = [=](const NodeContext& context, const Operands& inputs) {
    return normalise_runs(context, *inputs[0], normalise);
  };
  return op.inheriting({.forms = {{.attributes = {{"axis", AttributeKind::integer}}}},
                        .outputs = infer_runs,
                        .flops = runs_flops,
                        .reference = reference,
                        .slice = slice_runs,
                        .tile = tile_runs});
}

PowerSum power_sum(const float* x, std::int64_t length, std::int64_t step) {
  PowerSum powers{static_cast<double>(x[0]), 0};
  for (std::int64_t i = 1; i < length; ++i) {
    powers.largest = std::max(powers.largest, static_cast<double>(x[i * step]));
  }
  for (std::int64_t i = 0; i < length; ++i) {
    powers.sum += std::exp(static_cast<double>(x[i * step]) - powers.largest);
  }
  return powers;
}

}  // namespace hyps::cnn::ops
