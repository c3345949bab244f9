// ConstantOfShape: a tensor of a constant shape filled with one value, float32 0 if none is given.
// Since opset 9.
#include "common/model/cnn/limits.hpp"
#include "common/model/cnn/ops/support/moving.hpp"

namespace hyps::cnn::ops {

namespace {

Tensor filling_value(const NodeContext& context) {
  const auto found = context.node.attributes.find("value");
  if (found == context.node.attributes.end()) return Tensor::floats({1}, {0});
  return std::get<Tensor>(found->second);
}

Values infer_filled(const NodeContext& context) {
  const Tensor value = filling_value(context);
  if (const std::string fault = tensor_fault(value); !fault.empty()) {
    return context.error("its value: " + fault);
  }
  if (element_count(value.shape) != 1) {
    return context.error("its value of shape " + to_string(value.shape) +
                         " must be a single number");
  }
  HYPS_TRY(Shape shape, constant_integers(context, 0, "the shape"));
  return one_output(context, value.type, std::move(shape));
}

}  // namespace

Operator constant_of_shape() {
  const auto reference = [](const NodeContext& context, const Operands& /*inputs*/) {
    const Shape& shape = context.outputs[0].shape;
    return std::vector{strided(filling_value(context), shape, shape, Shape(shape.size(), 0))};
  };
  return {.type = "ConstantOfShape",
          .opset_min = 9,
          .forms = {{.attributes = {{"value", AttributeKind::tensor}}}},
          .outputs = infer_filled,
          .reference = reference};
}

}  // namespace hyps::cnn::ops
