#include "common/model/cnn/ops/support/convolution.hpp"

#include "common/model/cnn/limits.hpp"
#include "common/model/cnn/ops/support/slicing.hpp"

namespace hyps::cnn::ops {

Operator convolution(Operator op, int outputs) {
  const auto slice_axis = [](const NodeContext& context) {
    return groups_of(context) == 1 ? 1 : -1;
  };
  const auto slice = [=](const NodeContext& context, int axis, Range range) {
    auto part = slice_weights(context, axis, range, slice_axis(context), outputs);
    if (part && context.has_input(2)) part->inputs[2] = {0, range};
    return part;
  };
  op.role = LayerRole::starts;
  return op.inheriting({.slice_axis = slice_axis, .slice = slice});
}

std::int64_t groups_of(const NodeContext& context) { return context.integer("group", 1); }

Shape kernel_of(const NodeContext& context) {
  const Shape& weights = context.shape(1);
  return {weights.begin() + 2, weights.end()};
}

Status check_maps(const NodeContext& context) {
  HYPS_CHECK(check_floats(context));
  HYPS_CHECK(check_rank(context, 0, 3, 5));
  const std::size_t rank = context.shape(0).size();
  return check_rank(context, 1, rank, rank);
}

Status check_weights(const NodeContext& context, std::int64_t channels) {
  const Shape kernel = kernel_of(context);
  if (context.integers("kernel_shape", kernel) != kernel) {
    return context.error("kernel_shape differs from the weights' shape " +
                         to_string(context.shape(1)));
  }
  if (!context.has_input(2)) return {};
  return check_shape(context, 2, "bias", {channels});
}

std::int64_t convolution_flops(const NodeContext& context, std::int64_t places) {
  const Shape& weights = context.shape(1);
  return capped_product({2, places, extent_product(weights, 1, weights.size())});
}

double bias_of(const NodeContext& context, const Operands& inputs, std::int64_t channel) {
  if (!context.has_input(2)) return 0;
  return static_cast<double>(inputs[2]->f32()[static_cast<std::size_t>(channel)]);
}

}  // namespace hyps::cnn::ops
