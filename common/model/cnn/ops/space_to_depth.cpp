// SpaceToDepth: blocks of pixels become channels, the block outermost.
#include "common/model/cnn/limits.hpp"
#include "common/model/cnn/ops/support/moving.hpp"
#include "common/model/cnn/ops/support/slicing.hpp"
#include "common/model/cnn/ops/support/tiling.hpp"

namespace hyps::cnn::ops {

namespace {

Values infer_unshuffled(const NodeContext& context) {
  HYPS_CHECK(check_rank(context, 0, 4, 4));
  const Shape& x = context.shape(0);
  const std::int64_t block = context.integer("blocksize", 0);
  if (!is_block(block) || x[2] % block != 0 || x[3] % block != 0) {
    return context.error("blocksize " + std::to_string(block) + " does not divide a map of " +
                         std::to_string(x[2]) + "x" + std::to_string(x[3]));
  }
  return one_moved(context,
                   {x[0], capped_product({x[1], block * block}), x[2] / block, x[3] / block});
}

std::vector<Tensor> unshuffle_pixels(const NodeContext& context, const Operands& inputs) {
  const Shape& x = context.shape(0);
  const std::int64_t b = context.integer("blocksize", 0);
  return {rearranged(*inputs[0], {x[0], x[1], x[2] / b, b, x[3] / b, b}, {0, 3, 5, 1, 2, 4},
                     context.outputs[0].shape)};
}

std::optional<NodeTile> tile_pixels(const NodeContext& context, const Region& output) {
  if (!is_region_of_output(context, output)) return std::nullopt;
  const std::int64_t block = context.integer("blocksize", 0);
  NodeTile tile = whole_tile(context, output);
  for (const Range range : output) {
    tile.inputs[0].push_back({range.begin * block, range.end * block});
  }
  return tile;
}

}  // namespace

Operator space_to_depth() {
  return {.type = "SpaceToDepth",
          .forms = {{.attributes = {{"blocksize", AttributeKind::integer}}}},
          .role = LayerRole::leads,
          .outputs = infer_unshuffled,
          .reference = unshuffle_pixels,
          .slice = slice_images,  // neighbours among the output channels come from several
          .tile = tile_pixels};
}

}  // namespace hyps::cnn::ops
