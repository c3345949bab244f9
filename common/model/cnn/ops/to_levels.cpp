// ToLevels: rounds each element of a feature map to an 8-bit level, and returns that level as
// uint8, counted from the lowest. A partition ends with it to send a quantised feature map.
#include "common/model/cnn/ops/support/pointwise.hpp"
#include "common/model/cnn/ops/support/quantised.hpp"

namespace hyps::cnn::ops {

namespace {

Values infer_levels(const NodeContext& context) {
  HYPS_CHECK(check_rank(context, 0, 4, 4));
  HYPS_CHECK(quantiser_of(context));
  HYPS_TRY(auto outputs, like_first_element(context));
  outputs[0].type = DType::u8;
  return outputs;
}

std::vector<Tensor> round_to_levels(const NodeContext& context, const Operands& inputs) {
  const Quantiser quantiser = quantiser_of(context).value();
  return {map_elements<std::uint8_t, float>(*inputs[0], context.outputs[0], [&](float x) {
    return static_cast<std::uint8_t>(quantiser.level_of(x) - Quantiser::kLowest);
  })};
}

}  // namespace

Operator to_levels() {
  using enum AttributeKind;
  return {.type = "ToLevels",
          .internal = true,
          .forms = {{.attributes = {{"scale", real}, {"zero_point", integer}}}},
          .outputs = infer_levels,
          .reference = round_to_levels,
          .kernel = [](const NodeContext& context) {
            const Quantiser quantiser = quantiser_of(context).value();
            return QuantiseKernel{quantiser, quantiser.values()};
          }};
}

}  // namespace hyps::cnn::ops
