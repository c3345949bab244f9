// IntegerConv: a convolution from 8-bit levels to 8-bit levels, as IntegerConvKernel defines it.
// Windows, shapes and tiles are those of Conv.
#include <algorithm>

#include "common/model/cnn/ops/support/elements.hpp"
#include "common/model/cnn/ops/support/quantised.hpp"
#include "common/model/cnn/ops/support/window.hpp"

namespace hyps::cnn::ops {

namespace {

constexpr std::size_t kMultipliers = 3;

const Operator& float_conv() { return *find_operator("Conv"); }

NodeContext as_float_conv(NodeContext context) {
  context.inputs.resize(kMultipliers);
  context.constants.resize(kMultipliers);
  context.inputs[1].type = DType::f32;
  return context;
}

Status check_integer_operands(const NodeContext& context) {
  using Limits = IntegerConvKernel;
  const auto& constants = context.constants;
  if (std::count(constants.begin() + 1, constants.end(), nullptr) > 0 ||
      constants[1]->type != DType::i8 || constants[kMultipliers]->type != DType::f32) {
    return context.error("it needs constant int8 weights, and constant biases and multipliers");
  }
  HYPS_CHECK(check_shape(context, kMultipliers, "multipliers", {context.shape(1)[0]}));
  const auto is_bias = [](float x) { return std::abs(x) <= Limits::kMaxBias && x == std::rint(x); };
  const auto is_multiplier = [](float x) {
    return x >= Limits::kMinMultiplier && x <= Limits::kMaxMultiplier;
  };
  if (extent_product(context.shape(1), 1, 4) > Limits::kMaxProducts ||
      !std::ranges::all_of(constants[2]->f32(), is_bias) ||
      !std::ranges::all_of(constants[kMultipliers]->f32(), is_multiplier)) {
    return context.error("its window, biases or multipliers exceed the range of 32-bit sums");
  }
  return {};
}

Values infer_integer_conv(const NodeContext& context) {
  HYPS_CHECK(check_rank(context, 0, 4, 4));
  HYPS_TRY(auto outputs, float_conv().outputs(as_float_conv(context)));
  HYPS_CHECK(check_integer_operands(context));
  HYPS_CHECK(quantiser_of(context));
  HYPS_CHECK(quantiser_of(context, "output_"));
  return outputs;
}

IntegerConvKernel integer_conv_kernel(const NodeContext& context) {
  return {std::get<ConvKernel>(float_conv().kernel(as_float_conv(context))),
          quantiser_of(context).value(), quantiser_of(context, "output_").value()};
}

// Conv's reference sums in double, which is exact for these integers.
Result<std::vector<Tensor>> convolve_levels(const NodeContext& context, const Operands& inputs) {
  const IntegerConvKernel kernel = integer_conv_kernel(context);
  const NodeContext conv = as_float_conv(context);
  const Tensor steps = map_elements<float, float>(*inputs[0], conv.inputs[0], [&](float x) {
    return kernel.input.level_of(x) - kernel.input.zero_point;
  });
  const Tensor weights =
      map_elements<float, std::int8_t>(*inputs[1], conv.inputs[1], std::identity());
  HYPS_TRY(const auto sums, float_conv().reference(conv, {&steps, &weights, inputs[2]}));
  const auto multipliers = inputs[kMultipliers]->f32();
  const auto plane = static_cast<std::size_t>(extent_product(sums[0].shape, 2, 4));
  std::size_t index = 0;
  return std::vector{map_elements<float, float>(sums[0], context.outputs[0], [&](float sum) {
    const float multiplier = multipliers[index++ / plane % multipliers.size()];
    return kernel.output.value_of(kernel.output.level_at(sum * multiplier));
  })};
}

std::optional<NodeSlice> slice_integer_conv(const NodeContext& context, int axis, Range range) {
  auto slice = float_conv().slice(context, axis, range);
  if (slice) slice->inputs[kMultipliers] = {0, range};
  return slice;
}

}  // namespace

Operator integer_conv() {
  using enum AttributeKind;
  return {.type = "IntegerConv",
          .internal = true,
          .forms = {{.inputs = {4, 4},
                     .attributes = window_attributes({{"group", integer},
                                                      {"scale", real},
                                                      {"zero_point", integer},
                                                      {"output_scale", real},
                                                      {"output_zero_point", integer}})}},
          .role = LayerRole::starts,
          .outputs = infer_integer_conv,
          .flops = [](const NodeContext& context) { return float_conv().flops(context); },
          .reference = convolve_levels,
          .kernel = integer_conv_kernel,
          .slice_axis = [](const NodeContext& context) { return float_conv().slice_axis(context); },
          .slice = slice_integer_conv,
          .tile = [](const NodeContext& context,
                     const Region& output) { return float_conv().tile(context, output); }};
}

}  // namespace hyps::cnn::ops
