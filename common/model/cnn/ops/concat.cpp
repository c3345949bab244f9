// Concat: tensors of any one type joined along one axis.
#include "common/model/cnn/ops/support/moving.hpp"
#include "common/model/cnn/ops/support/slicing.hpp"
#include "common/model/cnn/ops/support/tiling.hpp"

namespace hyps::cnn::ops {

namespace {

Status check_joins(const NodeContext& context, std::size_t input, std::size_t axis) {
  if (!context.has_input(input)) {
    return context.error("input " + std::to_string(input) + " is missing");
  }
  Shape shape = context.shape(input);
  const Shape& first = context.shape(0);
  if (context.inputs[input].type != context.inputs[0].type || shape.size() != first.size()) {
    return context.error("input " + std::to_string(input) + " differs in type or rank");
  }
  shape[axis] = first[axis];
  if (shape == first) return {};
  return context.error("input " + std::to_string(input) + " of shape " +
                       to_string(context.shape(input)) + " cannot be concatenated with " +
                       to_string(first) + " along axis " + std::to_string(axis));
}

Values infer_joined(const NodeContext& context) {
  if (!context.node.attributes.contains("axis"))
    return context.error("attribute 'axis' is missing");
  HYPS_TRY(const std::size_t axis, axis_of(context, 0));
  Shape shape = context.shape(0);
  for (std::size_t i = 1; i < context.inputs.size(); ++i) {
    HYPS_CHECK(check_joins(context, i, axis));
    shape[axis] += context.shape(i)[axis];
  }
  return one_moved(context, std::move(shape));
}

std::size_t joined_axis(const NodeContext& context) { return axis_of(context, 0).value(); }

std::vector<Tensor> join(const NodeContext& context, const Operands& inputs) {
  const Value& output = context.outputs[0];
  const std::int64_t outer = extent_product(output.shape, 0, joined_axis(context));
  return {assembled(output, outer, [&](std::size_t o, const auto& append) {
    for (const Tensor* input : inputs) {
      const std::size_t run = input->data.size() / static_cast<std::size_t>(outer);
      append(*input, o * run, run);
    }
  })};
}

Kernel concat_kernel(const NodeContext& context) {
  if (context.inputs[0].type != DType::f32) return ReferenceKernel{};
  if (context.inputs.size() == 1) return ViewKernel{};
  return ConcatKernel{static_cast<std::int64_t>(joined_axis(context))};
}

std::optional<NodeSlice> slice_joined(const NodeContext& context, int axis, Range range) {
  const bool along = axis == static_cast<int>(joined_axis(context));
  if (along || !is_part_of_output(context, axis, range)) return std::nullopt;
  NodeSlice slice = whole_inputs(context);
  for (NodeSlice::Part& part : slice.inputs) part = {axis, range};
  return slice;
}

// Channels side by side; rows and columns only whole.
std::optional<NodeTile> tile_joined(const NodeContext& context, const Region& output) {
  const bool along = joined_axis(context) >= 2;
  if (along || !is_region_of_output(context, output)) return std::nullopt;
  NodeTile tile = whole_tile(context, output);
  for (Region& input : tile.inputs) input = output;
  return tile;
}

}  // namespace

Operator concat() {
  return {.type = "Concat",
          .forms = {{.inputs = {1, kAny}, .attributes = {{"axis", AttributeKind::integer}}}},
          .outputs = infer_joined,
          .reference = join,
          .kernel = concat_kernel,
          .slice = slice_joined,
          .tile = tile_joined};
}

}  // namespace hyps::cnn::ops
