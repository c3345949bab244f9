// Where: elements of one tensor or another of any one type, as a bool says; all broadcast. Since
// opset 9.
#include "common/model/cnn/ops/support/broadcasting.hpp"

namespace hyps::cnn::ops {

namespace {

Values infer_chosen(const NodeContext& context) {
  if (context.inputs[0].type != DType::boolean) {
    return context.error(std::string("its condition is ") + to_string(context.inputs[0].type) +
                         " instead of bool");
  }
  if (context.inputs[1].type != context.inputs[2].type) {
    return context.error("inputs 1 and 2 differ in type");
  }
  HYPS_TRY(Shape shape, broadcast_shape(context));
  return one_output(context, context.inputs[1].type, std::move(shape));
}

std::vector<Tensor> choose(const NodeContext& context, const Operands& inputs) {
  const auto conditions = inputs[0]->values<std::uint8_t>();
  return {with_bits(inputs[1]->type, [&](auto bits) {
    using Bits = decltype(bits);
    return broadcast_elements<Bits>(inputs, context.outputs[0], [&](const auto& at) {
      const std::size_t chosen = conditions[at(0)] != 0 ? 1 : 2;
      return inputs[chosen]->template values<Bits>()[at(chosen)];
    });
  })};
}

}  // namespace

Operator where() {
  return broadcasting({.type = "Where",
                       .opset_min = 9,
                       .forms = {{.inputs = {3, 3}}},
                       .outputs = infer_chosen,
                       .flops = output_elements,
                       .reference = choose});
}

}  // namespace hyps::cnn::ops
