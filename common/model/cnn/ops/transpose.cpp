// Transpose: axes reordered; reversed if `perm` is absent.
#include "common/model/cnn/ops/support/moving.hpp"
#include "common/model/cnn/ops/support/tiling.hpp"

namespace hyps::cnn::ops {

namespace {

Shape permutation_of(const NodeContext& context) {
  const auto rank = static_cast<std::int64_t>(context.shape(0).size());
  Shape reversed;
  for (std::int64_t axis = rank; axis-- > 0;) reversed.push_back(axis);
  return context.integers("perm", reversed);
}

Status check_permutation(const NodeContext& context, const Shape& permutation) {
  std::vector<bool> seen(context.shape(0).size(), false);
  bool valid = permutation.size() == seen.size();
  for (const std::int64_t axis : permutation) {
    const auto index = static_cast<std::size_t>(axis);
    valid = valid && axis >= 0 && index < seen.size() && !seen[index];
    if (valid) seen[index] = true;
  }
  if (valid) return {};
  return context.error("perm is not a permutation of the axes of " + to_string(context.shape(0)));
}

Values infer_transposition(const NodeContext& context) {
  const Shape permutation = permutation_of(context);
  HYPS_CHECK(check_permutation(context, permutation));
  return one_moved(context, permuted(context.shape(0), permutation));
}

Kernel transpose_kernel(const NodeContext& context) {
  if (!moves_floats(context)) return ReferenceKernel{};
  std::vector<StridedKernel::Axis> axes;
  for (const std::int64_t source : permutation_of(context)) {
    axes.push_back({.source = static_cast<std::size_t>(source)});
  }
  return StridedKernel{{axes}};
}

}  // namespace

Operator transpose() {
  const auto reference = [](const NodeContext& context, const Operands& inputs) {
    return std::vector{rearranged(*inputs[0], inputs[0]->shape, permutation_of(context),
                                  context.outputs[0].shape)};
  };
  const auto tile = [](const NodeContext& context, const Region& output) {
    const Shape permutation = permutation_of(context);
    return tile_moved(context, output, {permutation.begin(), permutation.end()});
  };
  return {.type = "Transpose",
          .forms = {{.attributes = {{"perm", AttributeKind::integers}}}},
          .role = LayerRole::leads,
          .outputs = infer_transposition,
          .reference = reference,
          .kernel = transpose_kernel,
          .tile = tile};
}

}  // namespace hyps::cnn::ops
