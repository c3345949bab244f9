// Mod: the remainder, which has the sign of the divisor, or with fmod that of the dividend, as it
// must be for float32. Integers by zero give 0. Since opset 10.
#include <cmath>

#include "common/model/cnn/ops/support/broadcasting.hpp"

namespace hyps::cnn::ops {

namespace {

bool keeps_sign(const NodeContext& context) { return context.integer("fmod", 0) != 0; }

Values infer_remainder(const NodeContext& context) {
  if (context.inputs[0].type == DType::f32 && !keeps_sign(context)) {
    return context.error("float32 needs the attribute fmod = 1");
  }
  return broadcast_inputs(context);
}

double remainder(double a, double b, bool /*keeps_sign*/) { return std::fmod(a, b); }

Integer remainder(Integer a, Integer b, bool keeps_sign) {
  if (b == 0) return 0;
  const Integer rest = a - a / b * b;
  const bool differs = rest != 0 && (rest < 0) != (b < 0);
  return differs && !keeps_sign ? rest + b : rest;
}

std::vector<Tensor> remainders(const NodeContext& context, const Operands& inputs) {
  const bool sign = keeps_sign(context);
  return {with_element(inputs[0]->type, [&](auto element) {
    return fold_inputs<decltype(element)>(inputs, context.outputs[0],
                                          [=](auto a, auto b) { return remainder(a, b, sign); });
  })};
}

}  // namespace

Operator mod() {
  return broadcasting(
      {.type = "Mod",
       .opset_min = 10,
       .forms = {{.inputs = {2, 2}, .attributes = {{"fmod", AttributeKind::integer}}}},
       .outputs = infer_remainder,
       .reference = remainders});
}

}  // namespace hyps::cnn::ops
