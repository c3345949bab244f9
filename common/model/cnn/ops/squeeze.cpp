// Squeeze: axes of extent one removed, all of them where none is named. The axes are an attribute
// before opset 13, an input since.
#include "common/model/cnn/ops/support/moving.hpp"
#include "common/model/cnn/ops/support/tiling.hpp"

namespace hyps::cnn::ops {

namespace {

bool names_axes(const NodeContext& context) {
  return context.node.attributes.contains("axes") || context.has_input(1);
}

Result<std::vector<bool>> removed_axes(const NodeContext& context) {
  const Shape& shape = context.shape(0);
  if (!names_axes(context)) {
    std::vector<bool> ones;
    for (const std::int64_t extent : shape) ones.push_back(extent == 1);
    return ones;
  }
  HYPS_TRY(const auto axes, listed_integers(context, "axes", 1));
  return marked_axes(context, axes, shape.size());
}

Values infer_squeezed(const NodeContext& context) {
  HYPS_TRY(const auto removed, removed_axes(context));
  const Shape& input = context.shape(0);
  Shape shape;
  for (std::size_t axis = 0; axis < input.size(); ++axis) {
    if (!removed[axis]) {
      shape.push_back(input[axis]);
    } else if (input[axis] != 1) {
      return context.error("axis " + std::to_string(axis) + " of " + to_string(input) +
                           " is not of extent 1");
    }
  }
  return one_moved(context, std::move(shape));
}

// Without a list of axes, rows and columns of one would go too.
std::optional<NodeTile> tile_squeezed(const NodeContext& context, const Region& output) {
  if (!names_axes(context)) return std::nullopt;
  const std::vector<bool> removed = removed_axes(context).value();
  std::vector<int> sources;
  for (std::size_t axis = 0; axis < removed.size(); ++axis) {
    if (!removed[axis]) sources.push_back(static_cast<int>(axis));
  }
  return tile_moved(context, output, sources);
}

}  // namespace

Operator squeeze() {
  return view({.type = "Squeeze",
               .forms = {{.attributes = {{"axes", AttributeKind::integers}}},
                         {.since = 13, .inputs = {1, 2}}},
               .outputs = infer_squeezed,
               .tile = tile_squeezed});
}

}  // namespace hyps::cnn::ops
