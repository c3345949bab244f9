// Operators that are a function of each element of one tensor.
#pragma once

#include <vector>

#include "common/model/cnn/ops/support/check.hpp"
#include "common/model/cnn/ops/support/elements.hpp"

namespace hyps::cnn::ops {

// Float32, unless it states its own outputs.
Operator pointwise(const Operator& op);

// An attribute that is a number of the function.
struct Real {
  const char* name;
  float otherwise;
};

// y = f(x, attributes...), rounded once.
template <typename Function, typename... Reals>
Operator pointwise(Operator op, const Function& f, const Reals&... attributes) {
  if (op.forms.empty()) op.forms = {{.attributes = {{attributes.name, AttributeKind::real}...}}};
  op.reference = [=](const NodeContext& context, const Operands& inputs) {
    const auto map = [&](auto... numbers) {
      return map_elements<float, float>(*inputs[0], context.outputs[0],
                                        [&](float x) { return f(x, numbers...); });
    };
    return std::vector{map(context.real(attributes.name, attributes.otherwise)...)};
  };
  return pointwise(op);
}

// The same for numbers of any type, since exporters use it on extents: f takes a Wide.
template <typename Function>
Operator pointwise_number(Operator op, const Function& f) {
  op.outputs = like_first_number;
  op.reference = [=](const NodeContext& context, const Operands& inputs) {
    return std::vector{with_element(inputs[0]->type, [&](auto element) {
      using Element = decltype(element);
      return map_elements<Element, Element>(*inputs[0], context.outputs[0],
                                            [&](Element x) { return f(Wide<Element>(x)); });
    })};
  };
  return pointwise(op);
}

// A bool for each float32: test_for(context) gives the function that decides.
template <typename TestFor>
Operator predicate(Operator op, const TestFor& test_for) {
  op.outputs = [](const NodeContext& context) -> Values {
    HYPS_CHECK(check_floats(context));
    return one_output(context, DType::boolean, context.shape(0));
  };
  op.reference = [=](const NodeContext& context, const Operands& inputs) {
    return std::vector{
        map_elements<std::uint8_t, float>(*inputs[0], context.outputs[0], test_for(context))};
  };
  return pointwise(op);
}

// A function without parameters, of float32.
Question<Kernel> unary_kernel(UnaryKernel::Function function);

}  // namespace hyps::cnn::ops
