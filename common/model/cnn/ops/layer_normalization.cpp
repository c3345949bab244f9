// LayerNormalization: everything from `axis` on by its own mean and variance, then scale and bias,
// which broadcast. Since opset 17.
#include "common/model/cnn/ops/support/normalisation.hpp"
#include "common/model/cnn/ops/support/rows.hpp"
#include "common/model/cnn/ops/support/slicing.hpp"

namespace hyps::cnn::ops {

namespace {

Values infer_layers(const NodeContext& context) {
  HYPS_CHECK(axis_of(context, -1));
  for (std::size_t i = 1; i < context.inputs.size(); ++i) {
    if (!context.has_input(i)) continue;
    const auto shape = broadcast(context.shape(0), context.shape(i));
    if (shape && *shape == context.shape(0)) continue;
    return context.error("input " + std::to_string(i) + " of shape " + to_string(context.shape(i)) +
                         " does not broadcast to " + to_string(context.shape(0)));
  }
  return like_first_input(context);
}

std::vector<Tensor> normalise_layers(const NodeContext& context, const Operands& inputs) {
  const Shape& shape = context.shape(0);
  const std::size_t axis = axis_of(context, -1).value();
  const auto layer = static_cast<std::size_t>(extent_product(shape, axis, shape.size()));
  const auto x = inputs[0]->f32();
  const Tensor none = Tensor::floats({}, {0});
  const Tensor& bias = context.has_input(2) ? *inputs[2] : none;
  Spread spread;
  std::vector<float> y;
  y.reserve(x.size());
  BroadcastRows({inputs[1]->shape, bias.shape}, shape).for_each([&](const auto& at) {
    if (y.size() % layer == 0) spread = spread_of(context, x.subspan(y.size(), layer));
    normalise(x.subspan(y.size(), 1), spread, inputs[1]->f32()[at(0)], bias.f32()[at(1)], y);
  });
  return {Tensor::floats(shape, std::move(y))};
}

Kernel layer_norm_kernel(const NodeContext& context) {
  const Shape& shape = context.shape(0);
  const auto axis = static_cast<std::ptrdiff_t>(axis_of(context, -1).value());
  const Shape normalised(shape.begin() + axis, shape.end());
  if (context.shape(1) != normalised || (context.has_input(2) && context.shape(2) != normalised)) {
    return ReferenceKernel{};
  }
  return LayerNormKernel{element_count(normalised), context.real("epsilon", 1e-5F)};
}

std::optional<NodeSlice> slice_before_layers(const NodeContext& context, int axis, Range range) {
  if (axis >= static_cast<int>(axis_of(context, -1).value())) return std::nullopt;
  return slice_broadcast(context, axis, range);
}

}  // namespace

Operator layer_normalization() {
  using enum AttributeKind;
  return normalisation(
      {.type = "LayerNormalization",
       .opset_min = 17,
       .forms = {{.inputs = {2, 3},
                  .attributes = {{"axis", integer}, {"epsilon", real}, {"stash_type", integer}}}},
       .outputs = infer_layers,
       .reference = normalise_layers,
       .kernel = layer_norm_kernel,
       .slice = slice_before_layers});
}

}  // namespace hyps::cnn::ops
