// Unsqueeze: axes of extent one added, counted in the output. They are an attribute before opset
// 13, an input since.
#include "common/model/cnn/limits.hpp"
#include "common/model/cnn/ops/support/moving.hpp"
#include "common/model/cnn/ops/support/tiling.hpp"

namespace hyps::cnn::ops {

namespace {

// Of the output.
Result<std::vector<bool>> added_axes(const NodeContext& context) {
  HYPS_TRY(const auto axes, listed_integers(context, "axes", 1));
  if (axes.size() > kMaxRank) {
    return context.error("adds " + std::to_string(axes.size()) + " axes, at most " +
                         std::to_string(kMaxRank) + " are supported");
  }
  return marked_axes(context, axes, context.shape(0).size() + axes.size());
}

Values infer_unsqueezed(const NodeContext& context) {
  if (context.inputs.size() == 1 && context.node.attributes.empty()) {
    return context.error("attribute 'axes' is missing");
  }
  HYPS_TRY(const auto added, added_axes(context));
  Shape shape;
  auto next = context.shape(0).begin();
  for (const bool is_new : added) shape.push_back(is_new ? 1 : *next++);
  return one_moved(context, std::move(shape));
}

std::optional<NodeTile> tile_unsqueezed(const NodeContext& context, const Region& output) {
  const std::vector<bool> added = added_axes(context).value();
  std::vector<int> sources(added.size(), -1);
  int next = 0;
  for (std::size_t axis = 0; axis < added.size(); ++axis) {
    if (!added[axis]) sources[axis] = next++;
  }
  return tile_moved(context, output, sources);
}

}  // namespace

Operator unsqueeze() {
  return view({.type = "Unsqueeze",
               .forms = {{.attributes = {{"axes", AttributeKind::integers}}},
                         {.since = 13, .inputs = {2, 2}}},
               .outputs = infer_unsqueezed,
               .tile = tile_unsqueezed});
}

}  // namespace hyps::cnn::ops
