// Gather: elements of one axis by their indices.
#include "common/model/cnn/ops/support/indexing.hpp"
#include "common/model/cnn/ops/support/moving.hpp"
#include "common/model/cnn/ops/support/slicing.hpp"
#include "common/model/cnn/ops/support/tiling.hpp"

namespace hyps::cnn::ops {

namespace {

std::size_t gathered_axis(const NodeContext& context) { return axis_of(context, 0).value(); }

Values infer_gathered(const NodeContext& context) {
  HYPS_TRY(const std::size_t axis, axis_of(context, 0));
  const Shape& data = context.shape(0);
  HYPS_CHECK(check_indices(context, {data[axis]}));
  const auto at = static_cast<std::ptrdiff_t>(axis);
  Shape shape(data.begin(), data.begin() + at);
  shape.insert(shape.end(), context.shape(1).begin(), context.shape(1).end());
  shape.insert(shape.end(), data.begin() + at + 1, data.end());
  return one_moved(context, std::move(shape));
}

Result<std::vector<Tensor>> gather_parts(const NodeContext& context, const Operands& inputs) {
  const std::size_t axis = gathered_axis(context);
  const Shape& data = context.shape(0);
  HYPS_TRY(const auto indices, indices_within(context, *inputs[1], {data[axis]}));
  const auto extent = static_cast<std::size_t>(data[axis]);
  const std::size_t part = static_cast<std::size_t>(extent_product(data, axis + 1, data.size())) *
                           size_of(inputs[0]->type);
  return std::vector{assembled(
      context.outputs[0], extent_product(data, 0, axis), [&](std::size_t o, const auto& append) {
        for (const std::int64_t index : indices) {
          append(*inputs[0], (o * extent + static_cast<std::size_t>(index)) * part, part);
        }
      })};
}

// Along the axes that come from the data unchanged.
std::optional<NodeSlice> slice_gathered(const NodeContext& context, int axis, Range range) {
  if (!is_part_of_output(context, axis, range)) return std::nullopt;
  const auto gathered = static_cast<int>(gathered_axis(context));
  const auto added = static_cast<int>(context.shape(1).size());
  if (axis >= gathered && axis < gathered + added) return std::nullopt;
  NodeSlice slice = whole_inputs(context);
  slice.inputs[0] = {axis < gathered ? axis : axis - added + 1, range};
  return slice;
}

// Where batch or channels are gathered.
std::optional<NodeTile> tile_gathered(const NodeContext& context, const Region& output) {
  const std::size_t gathered = gathered_axis(context);
  if (gathered >= 2) return std::nullopt;
  std::vector<int> sources;
  for (std::size_t axis = 0; axis < context.shape(0).size(); ++axis) {
    if (axis == gathered) {
      sources.insert(sources.end(), context.shape(1).size(), -1);
    } else {
      sources.push_back(static_cast<int>(axis));
    }
  }
  return tile_moved(context, output, sources);
}

}  // namespace

Operator gather() {
  return {.type = "Gather",
          .forms = {{.inputs = {2, 2}, .attributes = {{"axis", AttributeKind::integer}}}},
          .outputs = infer_gathered,
          .reference = gather_parts,
          .slice = slice_gathered,
          .tile = tile_gathered};
}

}  // namespace hyps::cnn::ops
