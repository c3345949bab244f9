// Int8MatMul: the product of a float32 tensor and a constant matrix of int8 numbers. The arithmetic
// is that of MatMul, but the weights take a quarter of the memory.
#include "common/model/cnn/ops/support/check.hpp"

namespace hyps::cnn::ops {

Operator mat_mul();

Operator int8_mat_mul() {
  const Operator product = mat_mul();
  const auto outputs = [=](NodeContext context) -> Values {
    HYPS_CHECK(check_filled(context));
    HYPS_CHECK(check_rank(context, 1, 2, 2));
    if (context.constants[1] == nullptr || context.inputs[1].type != DType::i8) {
      return context.error("its second input must be a constant matrix of int8");
    }
    context.inputs[1].type = DType::f32;
    return product.outputs(context);
  };
  const auto reference = [=](const NodeContext& context, const Operands& inputs) {
    const auto numbers = inputs[1]->values<std::int8_t>();
    const Tensor weights = Tensor::floats(inputs[1]->shape, {numbers.begin(), numbers.end()});
    return product.reference(context, {inputs[0], &weights});
  };
  return Operator{.type = "Int8MatMul",
                  .internal = true,
                  .role = LayerRole::starts,
                  .outputs = outputs,
                  .reference = reference}
      .inheriting(product);
}

}  // namespace hyps::cnn::ops
