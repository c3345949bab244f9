// Clip: bounds are attributes before opset 11, optional scalar inputs since.
#include <limits>

#include "common/model/cnn/ops/support/pointwise.hpp"

namespace hyps::cnn::ops {

namespace {

template <typename Element>
struct Bounds {
  Element low = 0;
  Element high = 0;
};

// `operands` are tensors by input, nullptr where unknown or omitted.
template <typename Element>
Bounds<Element> bounds_of(const NodeContext& context, const Operands& operands) {
  const auto bound = [&](std::size_t input, const char* attribute, Element otherwise) {
    if (input < operands.size() && operands[input] != nullptr)
      return operands[input]->values<Element>()[0];
    if constexpr (std::is_same_v<Element, float>) return context.real(attribute, otherwise);
    return otherwise;
  };
  using Limits = std::numeric_limits<Element>;
  return {bound(1, "min", Limits::lowest()), bound(2, "max", Limits::max())};
}

Values infer_clip(const NodeContext& context) {
  for (std::size_t i = 1; i < context.inputs.size(); ++i) {
    if (context.has_input(i) && element_count(context.shape(i)) != 1) {
      return context.error("its bound '" + context.inputs[i].name + "' must be a scalar but is " +
                           to_string(context.shape(i)));
    }
    if (context.has_input(i) && context.inputs[i].type != context.inputs[0].type) {
      return context.error("its bound '" + context.inputs[i].name + "' must have its input's type");
    }
  }
  return context.opset < 11 ? like_first_element(context) : like_first_number(context);
}

// The upper bound wins where it is below the lower one, as in numpy; NaN stays NaN.
std::vector<Tensor> clip_elements(const NodeContext& context, const Operands& inputs) {
  return {with_element(inputs[0]->type, [&]<typename Element>(Element /*element*/) {
    const auto bounds = bounds_of<Element>(context, inputs);
    return map_elements<Element, Element>(*inputs[0], context.outputs[0], [&](Element x) {
      const Element raised = x < bounds.low ? bounds.low : x;
      return raised > bounds.high ? bounds.high : raised;
    });
  })};
}

Kernel clip_kernel(const NodeContext& context) {
  if (context.inputs[0].type != DType::f32) return ReferenceKernel{};
  for (std::size_t i = 1; i < context.inputs.size(); ++i) {
    if (context.has_input(i) && context.constants[i] == nullptr) return ReferenceKernel{};
  }
  const auto bounds = bounds_of<float>(context, context.constants);
  if (!(bounds.low <= bounds.high)) return ReferenceKernel{};  // engines need not define this
  return UnaryKernel{UnaryKernel::Function::clip, bounds.low, bounds.high};
}

}  // namespace

Operator clip() {
  using enum AttributeKind;
  return pointwise(
      {.type = "Clip",
       .forms = {{.attributes = {{"max", real}, {"min", real}}}, {.since = 11, .inputs = {1, 3}}},
       .outputs = infer_clip,
       .reference = clip_elements,
       .kernel = clip_kernel});
}

}  // namespace hyps::cnn::ops
