#include "common/model/cnn/ops/support/reduction.hpp"

#include <algorithm>
#include <iterator>

#include "common/model/cnn/ops/support/moving.hpp"
#include "common/model/cnn/ops/support/slicing.hpp"
#include "common/model/cnn/ops/support/tiling.hpp"

namespace hyps::cnn::ops {

namespace {

Result<std::vector<bool>> marked_reduced(const NodeContext& context) {
  const std::size_t rank = context.shape(0).size();
  HYPS_TRY(const auto axes, listed_integers(context, "axes", 1));
  const bool noop = context.integer("noop_with_empty_axes", 0) != 0;
  std::vector<bool> reduced(rank, axes.empty() && !noop);
  for (const std::int64_t axis : axes) {
    HYPS_TRY(const std::size_t normal, normal_axis(context, axis, rank));
    reduced[normal] = true;
  }
  return reduced;
}

// Which input axis each output axis is.
std::vector<int> sources_of(const NodeContext& context, const std::vector<bool>& reduced) {
  std::vector<int> sources;
  for (std::size_t axis = 0; axis < reduced.size(); ++axis) {
    const bool kept = !reduced[axis] || context.integer("keepdims", 1) != 0;
    if (kept) sources.push_back(static_cast<int>(axis));
  }
  return sources;
}

// Nothing can be reduced to nothing, but to no number.
Values infer_reduced_to(const NodeContext& context, DType type, const std::vector<bool>& reduced) {
  Shape shape = reduced_shape(context, reduced);
  const bool is_empty = context.may_be_empty && element_count(shape) == 0;
  if (!is_empty) HYPS_CHECK(check_filled(context));
  return one_output(context, type, std::move(shape));
}

Values infer_reduced(const NodeContext& context) {
  if (context.inputs[0].type != DType::f32) return check_map(context).error();
  HYPS_TRY(const auto reduced, marked_reduced(context));
  return infer_reduced_to(context, DType::f32, reduced);
}

Values infer_extreme(const NodeContext& context) {
  HYPS_CHECK(axis_of(context, 0));
  HYPS_CHECK(check_number(context));
  return infer_reduced_to(context, DType::i64, extreme_axis(context));
}

// Along axes that are not reduced.
std::optional<NodeSlice> slice_kept(const NodeContext& context, const std::vector<bool>& reduced,
                                    int axis, Range range) {
  if (!is_part_of_output(context, axis, range)) return std::nullopt;
  const int source = sources_of(context, reduced)[static_cast<std::size_t>(axis)];
  if (reduced[static_cast<std::size_t>(source)]) return std::nullopt;
  NodeSlice slice = whole_inputs(context);
  slice.inputs[0] = {source, range};
  return slice;
}

// Where only batch or channels are reduced.
std::optional<NodeTile> tile_kept(const NodeContext& context, const std::vector<bool>& reduced,
                                  const Region& output) {
  const auto pixels = reduced.begin() + std::min<std::ptrdiff_t>(2, std::ssize(reduced));
  if (std::find(pixels, reduced.end(), true) != reduced.end()) return std::nullopt;
  return tile_moved(context, output, sources_of(context, reduced));
}

}  // namespace

Operator reducing(const Operator& op, ReducedAxes axes) {
  const auto slice = [=](const NodeContext& context, int axis, Range range) {
    return slice_kept(context, axes(context), axis, range);
  };
  const auto tile = [=](const NodeContext& context, const Region& output) {
    return tile_kept(context, axes(context), output);
  };
  return op.inheriting({.flops = input_elements, .slice = slice, .tile = tile});
}

Shape reduced_shape(const NodeContext& context, const std::vector<bool>& reduced) {
  Shape shape;
  for (const int source : sources_of(context, reduced)) {
    const auto axis = static_cast<std::size_t>(source);
    shape.push_back(reduced[axis] ? 1 : context.shape(0)[axis]);
  }
  return shape;
}

std::vector<bool> named_axes(const NodeContext& context) { return marked_reduced(context).value(); }

std::vector<Form> reduction_forms(int input_since) {
  using enum AttributeKind;
  return {{.attributes = {{"axes", integers}, {"keepdims", integer}}},
          {.since = input_since,
           .inputs = {1, 2},
           .attributes = {{"keepdims", integer}, {"noop_with_empty_axes", integer}}}};
}

Operator reduction(const Operator& op) {
  return reducing(op.inheriting({.forms = reduction_forms(18), .outputs = infer_reduced}),
                  named_axes);
}

Question<Kernel> reduce_kernel(ReduceKernel::Function function) {
  return [=](const NodeContext& context) -> Kernel {
    const std::vector<bool> reduced = named_axes(context);
    const auto begin = std::find(reduced.begin(), reduced.end(), true);
    const auto end = std::find(begin, reduced.end(), false);
    const bool adjacent = begin != end && std::find(end, reduced.end(), true) == reduced.end();
    if (!adjacent || !moves_floats(context)) return ReferenceKernel{};
    return ReduceKernel{function, static_cast<std::size_t>(begin - reduced.begin()),
                        static_cast<std::size_t>(end - reduced.begin())};
  };
}

Values infer_reduced_numbers(const NodeContext& context) {
  HYPS_CHECK(check_number(context));
  if (!context.may_be_empty || context.inputs[0].type != DType::f32) {
    HYPS_CHECK(check_filled(context));
  }
  HYPS_TRY(const auto reduced, marked_reduced(context));
  return one_moved(context, reduced_shape(context, reduced));
}

std::vector<bool> extreme_axis(const NodeContext& context) {
  std::vector<bool> axes(context.shape(0).size(), false);
  axes[axis_of(context, 0).value()] = true;
  return axes;
}

Operator extreme(const Operator& op) {
  using enum AttributeKind;
  const Form form{
      .attributes = {{"axis", integer}, {"keepdims", integer}, {"select_last_index", integer}}};
  return reducing(op.inheriting({.forms = {form}, .outputs = infer_extreme}), extreme_axis);
}

}  // namespace hyps::cnn::ops
