// DepthToSpace: channels become blocks of pixels (pixel shuffle). Mode DCR has the block outermost
// among the channels, CRD (since opset 11) innermost.
#include "common/model/cnn/limits.hpp"
#include "common/model/cnn/ops/support/moving.hpp"
#include "common/model/cnn/ops/support/slicing.hpp"
#include "common/model/cnn/ops/support/tiling.hpp"

namespace hyps::cnn::ops {

namespace {

Values infer_shuffled(const NodeContext& context) {
  HYPS_CHECK(check_rank(context, 0, 4, 4));
  const std::string mode = context.text("mode", "DCR");
  if (mode != "DCR" && mode != "CRD") {
    return context.error("mode '" + mode + "' is not one of DCR, CRD");
  }
  const Shape& x = context.shape(0);
  const std::int64_t block = context.integer("blocksize", 0);
  if (!is_block(block) || x[1] % (block * block) != 0) {
    return context.error("blocksize " + std::to_string(block) + " squared does not divide " +
                         std::to_string(x[1]) + " channels");
  }
  return one_moved(context, {x[0], x[1] / (block * block), capped_product({x[2], block}),
                             capped_product({x[3], block})});
}

std::vector<Tensor> shuffle_pixels(const NodeContext& context, const Operands& inputs) {
  const Shape& x = context.shape(0);
  const std::int64_t b = context.integer("blocksize", 0);
  const std::int64_t channels = x[1] / (b * b);
  const bool block_first = context.text("mode", "DCR") == "DCR";
  const Shape seen = block_first ? Shape{x[0], b, b, channels, x[2], x[3]}
                                 : Shape{x[0], channels, b, b, x[2], x[3]};
  const Shape order = block_first ? Shape{0, 3, 4, 1, 5, 2} : Shape{0, 1, 4, 2, 5, 3};
  return {rearranged(*inputs[0], seen, order, context.outputs[0].shape)};
}

// Blocks that the region touches are given whole.
std::optional<NodeTile> tile_blocks(const NodeContext& context, const Region& output) {
  if (!is_region_of_output(context, output)) return std::nullopt;
  const std::int64_t block = context.integer("blocksize", 0);
  NodeTile tile = whole_tile(context, output);
  for (Range& range : tile.output) {
    const Range pixels{range.begin / block, (range.end - 1) / block + 1};
    range = {pixels.begin * block, pixels.end * block};
    tile.inputs[0].push_back(pixels);
  }
  return tile;
}

}  // namespace

Operator depth_to_space() {
  using enum AttributeKind;
  return {.type = "DepthToSpace",
          .forms = {{.attributes = {{"blocksize", integer}, {"mode", text}}}},
          .outputs = infer_shuffled,
          .reference = shuffle_pixels,
          .slice = slice_images,  // an output channel takes several input channels
          .tile = tile_blocks};
}

}  // namespace hyps::cnn::ops
