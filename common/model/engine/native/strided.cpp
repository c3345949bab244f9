// Transpose, Slice, Split and Pad. The first three are views wherever the result has a layout that
// the other kernels read.
#include <algorithm>

#include "common/model/engine/executor/copy.hpp"
#include "common/model/engine/executor/maps.hpp"
#include "common/model/engine/native/kernels.hpp"

namespace hyps::engine {
namespace {

using StridedAxes = std::vector<cnn::StridedKernel::Axis>;

Addressing selected(const Place& x, const StridedAxes& axes) {
  const Addressing source = addressing_of(x);
  Addressing result = source;
  for (const auto& axis : axes) result.advance(axis.source, axis.begin);
  for (std::size_t i = 0; i < axes.size(); ++i) {
    result.strides[i] = source.strides[axes[i].source] * axes[i].step;
    if (axes[i].source == source.blocked_axis) result.blocked_axis = i;
  }
  return result;
}

// The selected elements as a place, if they already are in the layout `desc`.
std::optional<Place> view_as(const Addressing& selection, const Desc& desc) {
  const Place view{selection.buffer, desc,
                   static_cast<std::size_t>(selection.offset) * sizeof(float)};
  const Addressing wanted = addressing_of(view);
  const cnn::Shape extents = dims_of(desc);
  if (selection.block != wanted.block || (wanted.block > 1 && selection.blocked_axis != 1))
    return std::nullopt;
  for (std::size_t i = 0; i < extents.size(); ++i) {
    if (extents[i] > 1 && selection.strides[i] != wanted.strides[i]) return std::nullopt;
  }
  return view;
}

std::optional<Place> view_of(const Place& x, const Addressing& selection, const cnn::Shape& shape) {
  if (selection.block > 1) {
    // The channels that follow a partial block are not zero, as its padding must be.
    if (shape[1] % selection.block != 0) return std::nullopt;
    return view_as(selection, layout_like(x.desc, shape));
  }
  if (auto plain = view_as(selection, plain_desc(shape))) return plain;
  if (shape.size() < 3) return std::nullopt;
  if (auto dense = view_as(selection, channels_last(shape))) return dense;
  const auto pixels = pixels_of(x.desc);
  if (!pixels || pixels->stride < shape[1]) return std::nullopt;
  return view_as(selection, channels_of(x, 0, shape).desc);
}

void add_selection(Builder& builder, const std::string& input, const std::string& output,
                   const StridedAxes& axes) {
  const cnn::Shape& shape = builder.shape(output);
  Place x = builder.place(input);
  const std::int64_t block = channel_block(x.desc);
  const auto splits_block = [&](const auto& axis) {
    return axis.source == 1 && (axis.begin % block != 0 || axis.step != 1);
  };
  if (block > 1 && std::ranges::any_of(axes, splits_block)) {
    x = builder.place_as(input, channels_last(builder.shape(input)));
  }
  const Addressing selection = selected(x, axes);
  if (const auto view = view_of(x, selection, shape)) {
    builder.buffers[view->buffer].shared = true;
    builder.define_at(output, *view);
    return;
  }
  const bool keeps_order = std::ranges::is_sorted(axes, {}, &cnn::StridedKernel::Axis::source);
  const Place y = keeps_order ? define_like(builder, output, x.desc)
                              : builder.define(output, plain_desc(shape));
  add_copy(builder, dims_of(y.desc), addressing_of(y), selection);
}

}  // namespace

bool emit_native(Builder& builder, const Group& group, const cnn::StridedKernel& kernel) {
  for (std::size_t i = 0; i < kernel.outputs.size(); ++i) {
    const std::string& output = group.head.outputs[i];
    if (builder.graph().values.contains(output)) {
      add_selection(builder, group.head.inputs[0], output, kernel.outputs[i]);
    }
  }
  return true;
}

bool emit_native(Builder& builder, const Group& group, const cnn::PadKernel& kernel) {
  const std::string& input = group.head.inputs[0];
  Place x = builder.place(input);
  const std::int64_t block = channel_block(x.desc);
  if (block > 1 && kernel.begin[1] % block != 0) x = builder.place_plain(input);
  const Place y = define_like(builder, group.outputs().front(), x.desc);
  Addressing inside = addressing_of(y);
  add_fill(builder, dims_of(y.desc), inside, kernel.value);
  for (std::size_t i = 0; i < kernel.begin.size(); ++i) inside.advance(i, kernel.begin[i]);
  add_copy(builder, dims_of(x.desc), inside, addressing_of(x));
  return true;
}

}  // namespace hyps::engine
