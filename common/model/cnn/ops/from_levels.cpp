// FromLevels: looks each uint8 element of a feature map up in a table of 256 floats. A partition
// begins with it to receive a quantised feature map.
#include "common/model/cnn/ops/support/pointwise.hpp"

namespace hyps::cnn::ops {

namespace {

std::vector<float> level_table(const NodeContext& context) {
  const auto given = context.node.attributes.find("values");
  return given == context.node.attributes.end() ? std::vector<float>()
                                                : std::get<std::vector<float>>(given->second);
}

Values infer_level_values(const NodeContext& context) {
  if (context.inputs[0].type != DType::u8 || context.shape(0).size() != 4) {
    return context.error("its input must be a uint8 feature map with four axes");
  }
  if (level_table(context).size() != Quantiser::kLevels) {
    return context.error("values must have 256 entries");
  }
  return std::vector<Value>{{{}, DType::f32, context.shape(0)}};
}

std::vector<Tensor> look_up_levels(const NodeContext& context, const Operands& inputs) {
  const std::vector<float> table = level_table(context);
  return {map_elements<float, std::uint8_t>(*inputs[0], context.outputs[0],
                                            [&](std::uint8_t level) { return table[level]; })};
}

}  // namespace

Operator from_levels() {
  return {.type = "FromLevels",
          .internal = true,
          .forms = {{.attributes = {{"values", AttributeKind::reals}}}},
          .outputs = infer_level_values,
          .reference = look_up_levels,
          .kernel = [](const NodeContext& context) {
            return QuantiseKernel{{}, level_table(context)};
          }};
}

}  // namespace hyps::cnn::ops
