// Pow: a to the power of b, broadcast as in numpy. Since opset 12 the exponent may be of another
// type; the result has the base's.
#include <cmath>
#include <limits>

#include "common/model/cnn/ops/support/broadcasting.hpp"

namespace hyps::cnn::ops {

namespace {

bool has_powers(DType type) { return type != DType::boolean && type != DType::u8; }

Values infer_power(const NodeContext& context) {
  if (!has_powers(context.inputs[0].type) || !has_powers(context.inputs[1].type)) {
    return context.unsupported("only float32, int32 and int64 are supported");
  }
  HYPS_TRY(Shape shape, broadcast_shape(context));
  return one_number(context, std::move(shape));
}

// Integers stop at the ends of their type.
template <typename Element>
Element narrowed(double x) {
  if constexpr (std::is_same_v<Element, float>) return static_cast<float>(x);
  using Limits = std::numeric_limits<Element>;
  if (std::isnan(x)) return 0;
  if (x >= static_cast<double>(Limits::max())) return Limits::max();
  if (x <= static_cast<double>(Limits::min())) return Limits::min();
  return static_cast<Element>(x);
}

std::vector<Tensor> raise(const NodeContext& context, const Operands& inputs) {
  return {with_element(inputs[0]->type, [&](auto element) {
    using Element = decltype(element);
    return broadcast_elements<Element>(inputs, context.outputs[0], [&](const auto& at) {
      const auto base = element_as<double>(*inputs[0], at(0));
      const auto exponent = element_as<double>(*inputs[1], at(1));
      return narrowed<Element>(exponent == 2 ? base * base : std::pow(base, exponent));
    });
  })};
}

}  // namespace

Operator pow() { return broadcasting({.type = "Pow", .outputs = infer_power, .reference = raise}); }

}  // namespace hyps::cnn::ops
