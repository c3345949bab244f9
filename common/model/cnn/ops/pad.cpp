// Pad: constant, reflect, edge or wrap; negative amounts crop. Amounts and value are attributes
// before opset 11, inputs since; opset 18 added the axes they are for, 19 wrap.
#include <algorithm>

#include "common/model/cnn/limits.hpp"
#include "common/model/cnn/ops/support/moving.hpp"
#include "common/model/cnn/ops/support/tiling.hpp"

namespace hyps::cnn::ops {

namespace {

constexpr std::size_t kPads = 1;  // inputs
constexpr std::size_t kValue = 2;
constexpr std::size_t kAxes = 3;

enum class Padding { constant, reflect, edge, wrap };

Result<Padding> padding_of(const NodeContext& context) {
  const std::string text = context.text("mode", "constant");
  if (text == "constant") return Padding::constant;
  if (text == "reflect") return Padding::reflect;
  if (text == "edge") return Padding::edge;
  if (text == "wrap" && context.opset >= 19) return Padding::wrap;
  return context.unsupported("mode '" + text +
                             "' is not one of constant, reflect, edge and, since opset 19, wrap");
}

// How much each axis grows at its two ends.
struct Amounts {
  Shape begin;
  Shape end;
};

Result<Shape> padded_axes(const NodeContext& context) {
  if (context.has_input(kAxes)) return constant_integers(context, kAxes, "axes");
  Shape all;
  for (std::size_t axis = 0; axis < context.shape(0).size(); ++axis) {
    all.push_back(static_cast<std::int64_t>(axis));
  }
  return all;
}

Result<Amounts> amounts_of(const NodeContext& context) {
  const std::size_t rank = context.shape(0).size();
  HYPS_TRY(const Shape pads, listed_integers(context, "pads", kPads));
  HYPS_TRY(const Shape axes, padded_axes(context));
  if (pads.size() != 2 * axes.size()) {
    return context.error("pads has " + std::to_string(pads.size()) + " numbers, " +
                         std::to_string(2 * axes.size()) + " are needed");
  }
  Amounts amounts{Shape(rank, 0), Shape(rank, 0)};
  std::vector<bool> seen(rank, false);
  for (std::size_t i = 0; i < axes.size(); ++i) {
    HYPS_TRY(const std::size_t axis, normal_axis(context, axes[i], rank));
    if (seen[axis]) return context.error("axis " + std::to_string(axes[i]) + " is named twice");
    seen[axis] = true;
    amounts.begin[axis] = pads[i];
    amounts.end[axis] = pads[i + axes.size()];
  }
  return amounts;
}

Result<std::int64_t> padded_extent(const NodeContext& context, Padding mode, std::int64_t extent,
                                   std::int64_t begin, std::int64_t end) {
  const std::int64_t most = std::max(begin, end);
  const std::int64_t least = std::min(begin, end);
  if (least < -extent || most > kMaxTensorBytes || extent + begin + end < 0) {
    return context.error("pads " + std::to_string(begin) + " and " + std::to_string(end) +
                         " do not fit an extent of " + std::to_string(extent));
  }
  if (mode == Padding::wrap && least < 0) {
    return context.unsupported("wrap with negative pads; crop with Slice before it");
  }
  const std::int64_t reach = mode == Padding::reflect ? extent - 1 : most;
  if (most > 0 && (most > reach || (mode != Padding::constant && extent == 0))) {
    return context.error("an extent of " + std::to_string(extent) + " is too small to pad by " +
                         std::to_string(most) + " from itself");
  }
  return extent + begin + end;
}

Status check_padding_value(const NodeContext& context) {
  if (context.inputs[0].type != DType::f32 && context.real("value", 0) != 0) {
    return context.unsupported("a value for " + std::string(to_string(context.inputs[0].type)));
  }
  if (!context.has_input(kValue)) return {};
  const Value& value = context.inputs[kValue];
  if (value.type == context.inputs[0].type && element_count(value.shape) == 1) return {};
  return context.error("its constant_value is " + std::string(to_string(value.type)) + " " +
                       to_string(value.shape) + " instead of one " +
                       to_string(context.inputs[0].type));
}

Values infer_padded(const NodeContext& context) {
  HYPS_CHECK(check_padding_value(context));
  HYPS_TRY(const Padding mode, padding_of(context));
  HYPS_TRY(const Amounts amounts, amounts_of(context));
  Shape shape = context.shape(0);
  for (std::size_t axis = 0; axis < shape.size(); ++axis) {
    HYPS_TRY(shape[axis],
             padded_extent(context, mode, shape[axis], amounts.begin[axis], amounts.end[axis]));
  }
  return one_moved(context, std::move(shape));
}

// The input index an output index shows; -1 for the constant value.
std::int64_t padding_source(Padding mode, std::int64_t index, std::int64_t extent) {
  if (index >= 0 && index < extent) return index;
  if (mode == Padding::constant) return -1;
  if (mode == Padding::edge) return std::clamp<std::int64_t>(index, 0, extent - 1);
  if (mode == Padding::wrap) return (index % extent + extent) % extent;
  return index < 0 ? -index : 2 * (extent - 1) - index;
}

// One element, or more bytes than one has.
Tensor padding_value(const NodeContext& context, const Operands& inputs) {
  if (context.has_input(kValue)) return *inputs[kValue];
  if (context.inputs[0].type != DType::f32) return Tensor::integers({}, {0});
  return Tensor::floats({}, {context.real("value", 0)});
}

std::vector<Tensor> pad_with(const NodeContext& context, const Operands& inputs) {
  const Padding mode = padding_of(context).value();
  const Amounts amounts = amounts_of(context).value();
  const Shape& extents = context.shape(0);
  const Shape strides = strides_of(extents);
  const auto source = [&](const Shape& position) {
    std::int64_t offset = 0;
    for (std::size_t axis = 0; axis < position.size(); ++axis) {
      const std::int64_t index =
          padding_source(mode, position[axis] - amounts.begin[axis], extents[axis]);
      if (index < 0) return std::int64_t{-1};
      offset += index * strides[axis];
    }
    return offset;
  };
  const Shape& shape = context.outputs[0].shape;
  const Tensor value = padding_value(context, inputs);
  return {with_bits(inputs[0]->type, [&](auto bits) {
    using Bits = decltype(bits);
    const auto from = inputs[0]->template values<Bits>();
    const Bits fill = value.template values<Bits>()[0];
    std::vector<Bits> y;
    y.reserve(static_cast<std::size_t>(element_count(shape)));
    for_each_position(shape, [&](const Shape& position) {
      const std::int64_t at = source(position);
      y.push_back(at < 0 ? fill : from[static_cast<std::size_t>(at)]);
    });
    return Tensor{inputs[0]->type, shape, Blob::of(std::move(y))};
  })};
}

Kernel pad_kernel(const NodeContext& context) {
  const auto [begin, end] = amounts_of(context).value();
  const auto crops = [](std::int64_t amount) { return amount < 0; };
  if (!moves_floats(context) || padding_of(context).value() != Padding::constant ||
      (context.has_input(kValue) && context.constants[kValue] == nullptr) ||
      std::ranges::any_of(begin, crops) || std::ranges::any_of(end, crops)) {
    return ReferenceKernel{};
  }
  const Tensor value = padding_value(context, context.constants);
  return PadKernel{begin, end, value.f32()[0]};
}

// One axis of a tile: which inputs, and how much they grow.
struct PaddedTile {
  Range input;
  std::int64_t begin = 0;
  std::int64_t end = 0;
};

// REQUIRES: extent is not 0. nullopt where what is repeated lies outside the tile.
std::optional<PaddedTile> tile_padded_axis(Padding mode, std::int64_t extent, std::int64_t begin,
                                           Range range) {
  const std::int64_t first = range.begin - begin;  // in the input, or beside it
  const std::int64_t last = range.end - 1 - begin;
  const bool beside = first < 0 || last >= extent;
  if (mode == Padding::wrap && beside) return std::nullopt;  // of the far side
  PaddedTile tile;
  tile.input = {std::clamp<std::int64_t>(first, 0, extent - 1),
                std::clamp<std::int64_t>(last, 0, extent - 1) + 1};
  if (last < 0 || first >= extent) {  // all of it padding: of a pixel that is cropped
    if (mode == Padding::reflect) return std::nullopt;
    tile.begin = range.size();
    tile.end = -1;
    return tile;
  }
  if (mode == Padding::reflect) {
    if (first < 0) tile.input.end = std::max(tile.input.end, 1 - first);
    if (last >= extent) {
      tile.input.begin = std::min(tile.input.begin, padding_source(mode, last, extent));
    }
  }
  tile.begin = tile.input.begin - first;
  tile.end = range.size() - tile.input.size() - tile.begin;
  return tile;
}

void set_pads(const Amounts& amounts, NodeTile& tile) {
  Shape pads = amounts.begin;
  pads.insert(pads.end(), amounts.end.begin(), amounts.end.end());
  if (tile.inputs.size() == 1) {  // before opset 11
    tile.node.attributes["pads"] = std::move(pads);
    return;
  }
  const auto rank = static_cast<std::int64_t>(amounts.begin.size());
  tile.constants[kPads] = Tensor::integers({2 * rank}, std::move(pads));
  if (tile.inputs.size() <= kAxes || tile.node.inputs[kAxes].empty()) return;
  Shape axes;
  for (std::int64_t axis = 0; axis < rank; ++axis) axes.push_back(axis);
  tile.constants[kAxes] = Tensor::integers({rank}, std::move(axes));
}

std::optional<NodeTile> tile_padded(const NodeContext& context, const Region& output) {
  if (!is_region_of_output(context, output)) return std::nullopt;
  if (element_count(context.shape(0)) == 0) return std::nullopt;
  const Padding mode = padding_of(context).value();
  Amounts amounts = amounts_of(context).value();
  NodeTile tile = whole_tile(context, output);
  for (std::size_t i = 0; i < output.size(); ++i) {
    const std::size_t axis = i + 2;
    const auto part =
        tile_padded_axis(mode, context.shape(0)[axis], amounts.begin[axis], output[i]);
    if (!part) return std::nullopt;
    tile.inputs[0].push_back(part->input);
    amounts.begin[axis] = part->begin;
    amounts.end[axis] = part->end;
  }
  set_pads(amounts, tile);
  return tile;
}

}  // namespace

Operator pad() {
  using enum AttributeKind;
  return {.type = "Pad",
          .forms = {{.attributes = {{"mode", text}, {"pads", integers}, {"value", real}}},
                    {.since = 11, .inputs = {2, 3}, .attributes = {{"mode", text}}},
                    {.since = 18, .inputs = {2, 4}, .attributes = {{"mode", text}}}},
          .role = LayerRole::leads,
          .outputs = infer_padded,
          .reference = pad_with,
          .kernel = pad_kernel,
          .tile = tile_padded};
}

}  // namespace hyps::cnn::ops
