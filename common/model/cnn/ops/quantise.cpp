// Quantise: rounds each element to an 8-bit level, and returns that level's value. The attribute
// `values` replaces the 256 values, which makes the operator a lookup table.
#include "common/model/cnn/ops/support/pointwise.hpp"
#include "common/model/cnn/ops/support/quantised.hpp"

namespace hyps::cnn::ops {

namespace {

Result<QuantiseKernel> quantise_kernel(const NodeContext& context) {
  HYPS_TRY(const Quantiser input, quantiser_of(context));
  const auto given = context.node.attributes.find("values");
  if (given == context.node.attributes.end()) return QuantiseKernel{input, input.values()};
  const auto& values = std::get<std::vector<float>>(given->second);
  if (values.size() != Quantiser::kLevels) return context.error("values must have 256 entries");
  return QuantiseKernel{input, values};
}

Values infer_quantised(const NodeContext& context) {
  HYPS_CHECK(quantise_kernel(context));
  return like_first_element(context);
}

std::vector<Tensor> quantise_elements(const NodeContext& context, const Operands& inputs) {
  const QuantiseKernel kernel = quantise_kernel(context).value();
  return {map_elements<float, float>(*inputs[0], context.outputs[0], [&](float x) {
    return kernel.values[static_cast<std::size_t>(kernel.input.level_of(x) - Quantiser::kLowest)];
  })};
}

}  // namespace

Operator quantise() {
  using enum AttributeKind;
  return pointwise(
      {.type = "Quantise",
       .internal = true,
       .forms = {{.attributes = {{"scale", real}, {"zero_point", integer}, {"values", reals}}}},
       .outputs = infer_quantised,
       .reference = quantise_elements,
       .kernel = [](const NodeContext& context) { return quantise_kernel(context).value(); }});
}

}  // namespace hyps::cnn::ops
