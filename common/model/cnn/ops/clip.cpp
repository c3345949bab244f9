// Clip: bounds are attributes before opset 11, optional scalar inputs since.
#include <limits>

#include "common/model/cnn/ops/support/pointwise.hpp"

namespace hyps::cnn::ops {

namespace {

struct Bounds {
  float low = 0;
  float high = 0;
};

// `operands` are tensors by input, nullptr where unknown or omitted.
Bounds bounds_of(const NodeContext& context, const Operands& operands) {
  const auto bound = [&](std::size_t input, const char* attribute, float otherwise) {
    const bool known = input < operands.size() && operands[input] != nullptr;
    return known ? operands[input]->f32()[0] : context.real(attribute, otherwise);
  };
  using Limits = std::numeric_limits<float>;
  return {bound(1, "min", Limits::lowest()), bound(2, "max", Limits::max())};
}

Values infer_clip(const NodeContext& context) {
  for (std::size_t i = 1; i < context.inputs.size(); ++i) {
    if (context.has_input(i) && element_count(context.shape(i)) != 1) {
      return context.error("its bound '" + context.inputs[i].name + "' must be a scalar but is " +
                           to_string(context.shape(i)));
    }
  }
  return like_first_element(context);
}

// The upper bound wins where it is below the lower one, as in numpy; NaN stays NaN.
std::vector<Tensor> clip_elements(const NodeContext& context, const Operands& inputs) {
  const Bounds bounds = bounds_of(context, inputs);
  return {map_elements<float, float>(*inputs[0], context.outputs[0], [&](float x) {
    const float raised = x < bounds.low ? bounds.low : x;
    return raised > bounds.high ? bounds.high : raised;
  })};
}

Kernel clip_kernel(const NodeContext& context) {
  for (std::size_t i = 1; i < context.inputs.size(); ++i) {
    if (context.has_input(i) && context.constants[i] == nullptr) return ReferenceKernel{};
  }
  const Bounds bounds = bounds_of(context, context.constants);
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
