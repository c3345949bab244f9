// Not: the opposite of a bool tensor.
#include "common/model/cnn/ops/support/pointwise.hpp"

namespace hyps::cnn::ops {

Operator logical_not() {
  const auto outputs = [](const NodeContext& context) -> Values {
    if (context.inputs[0].type != DType::boolean) return context.error("its input is not bool");
    return one_moved(context, context.shape(0));
  };
  const auto reference = [](const NodeContext& context, const Operands& inputs) {
    return std::vector{map_elements<std::uint8_t, std::uint8_t>(*inputs[0], context.outputs[0],
                                                                [](auto x) { return x == 0; })};
  };
  return pointwise({.type = "Not", .outputs = outputs, .reference = reference});
}

}  // namespace hyps::cnn::ops
