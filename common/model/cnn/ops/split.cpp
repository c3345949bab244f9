// Split: one axis cut into parts, equal ones unless their sizes are given: an attribute before
// opset 13, a constant input since. Since opset 18 the last part may be smaller.
#include <algorithm>

#include "common/model/cnn/limits.hpp"
#include "common/model/cnn/ops/support/moving.hpp"
#include "common/model/cnn/ops/support/slicing.hpp"
#include "common/model/cnn/ops/support/tiling.hpp"

namespace hyps::cnn::ops {

namespace {

Result<Shape> equal_parts(const NodeContext& context, std::int64_t extent) {
  const auto count = static_cast<std::int64_t>(context.node.outputs.size());
  if (context.integer("num_outputs", count) != count) {
    return context.error("num_outputs is " + std::to_string(context.integer("num_outputs", count)) +
                         ", it has " + std::to_string(count) + " outputs");
  }
  if (context.opset < 18 && extent % count != 0) {
    return context.error("an extent of " + std::to_string(extent) + " has no " +
                         std::to_string(count) + " equal parts");
  }
  const std::int64_t part = (extent + count - 1) / count;
  Shape parts(static_cast<std::size_t>(count), part);
  parts.back() = extent - part * (count - 1);
  if (parts.back() < 0) {
    return context.error("an extent of " + std::to_string(extent) + " has no " +
                         std::to_string(count) + " parts");
  }
  return parts;
}

Result<Shape> parts_of(const NodeContext& context, std::int64_t extent) {
  const bool named = context.node.attributes.contains("split") || context.has_input(1);
  if (!named) return equal_parts(context, extent);
  HYPS_TRY(const Shape parts, listed_integers(context, "split", 1));
  std::int64_t sum = 0;
  for (const std::int64_t part : parts) {
    if (part < 0) return context.error("a part has size " + std::to_string(part));
    sum = capped_sum(sum, part);
  }
  if (sum != extent || parts.size() != context.node.outputs.size()) {
    return context.error("parts " + to_string(parts) + " do not divide an extent of " +
                         std::to_string(extent) + " into " +
                         std::to_string(context.node.outputs.size()) + " outputs");
  }
  return parts;
}

Values infer_parts(const NodeContext& context) {
  HYPS_TRY(const std::size_t axis, axis_of(context, 0));
  HYPS_TRY(const Shape parts, parts_of(context, context.shape(0)[axis]));
  std::vector<Value> outputs;
  Shape shape = context.shape(0);
  for (const std::int64_t part : parts) {
    shape[axis] = part;
    outputs.push_back({"", context.inputs[0].type, shape});
  }
  return outputs;
}

std::vector<Tensor> cut_parts(const NodeContext& context, const Operands& inputs) {
  const std::size_t axis = axis_of(context, 0).value();
  Shape shape = context.shape(0);
  const Shape strides = strides_of(shape);
  std::vector<Tensor> outputs;
  std::int64_t begin = 0;
  const Shape parts = parts_of(context, shape[axis]).value();
  for (const std::int64_t part : parts) {
    shape[axis] = part;
    outputs.push_back(strided(*inputs[0], shape, shape, strides, begin * strides[axis]));
    begin += part;
  }
  return outputs;
}

Kernel split_kernel(const NodeContext& context) {
  if (!moves_floats(context)) return ReferenceKernel{};
  const std::size_t axis = axis_of(context, 0).value();
  const Shape parts = parts_of(context, context.shape(0)[axis]).value();
  auto axes = identity_axes(context);
  StridedKernel kernel;
  for (const std::int64_t part : parts) {
    kernel.outputs.push_back(axes);
    axes[axis].begin += part;
  }
  return kernel;
}

std::optional<NodeSlice> slice_parts(const NodeContext& context, int axis, Range range) {
  if (axis == static_cast<int>(axis_of(context, 0).value())) return std::nullopt;
  return slice_first_input(context, axis, range);
}

std::optional<NodeTile> tile_parts(const NodeContext& context, const Region& output) {
  if (axis_of(context, 0).value() >= 2) return std::nullopt;
  return tile_first_input(context, output);
}

}  // namespace

Operator split() {
  using enum AttributeKind;
  return {
      .type = "Split",
      .forms = {{.attributes = {{"axis", integer}, {"split", integers}}, .outputs = kAny},
                {.since = 13, .inputs = {1, 2}, .attributes = {{"axis", integer}}, .outputs = kAny},
                {.since = 18,
                 .inputs = {1, 2},
                 .attributes = {{"axis", integer}, {"num_outputs", integer}},
                 .outputs = kAny}},
      .required_outputs = kAny,  // their number says how large the parts are
      .outputs = infer_parts,
      .reference = cut_parts,
      .kernel = split_kernel,
      .slice = slice_parts,
      .tile = tile_parts};
}

}  // namespace hyps::cnn::ops
