// Gelu: x times the normal distribution's share below x; or an approximation of it by tanh. Since
// opset 20.
#include <cmath>
#include <numbers>

#include "common/model/cnn/ops/support/pointwise.hpp"

namespace hyps::cnn::ops {

namespace {

double gelu_of(double x) { return x / 2 * std::erfc(-x / std::numbers::sqrt2); }

double gelu_by_tanh(double x) {
  const double root = std::sqrt(2 / std::numbers::pi);
  return x / 2 * (1 + std::tanh(root * (x + 0.044715 * x * x * x)));
}

Values infer_gelu(const NodeContext& context) {
  const std::string approximate = context.text("approximate", "none");
  if (approximate != "none" && approximate != "tanh") {
    return context.error("approximate '" + approximate + "' is not one of none, tanh");
  }
  return like_first_input(context);
}

std::vector<Tensor> map_gelu(const NodeContext& context, const Operands& inputs) {
  const auto f = context.text("approximate", "none") == "tanh" ? gelu_by_tanh : gelu_of;
  return {map_elements<float, float>(*inputs[0], context.outputs[0], f)};
}

Kernel gelu_kernel(const NodeContext& context) {
  using Function = UnaryKernel::Function;
  const bool by_tanh = context.text("approximate", "none") == "tanh";
  return UnaryKernel{by_tanh ? Function::gelu_tanh : Function::gelu, 0, 0};
}

}  // namespace

Operator gelu() {
  return pointwise({.type = "Gelu",
                    .opset_min = 20,
                    .forms = {{.attributes = {{"approximate", AttributeKind::text}}}},
                    .outputs = infer_gelu,
                    .reference = map_gelu,
                    .kernel = gelu_kernel});
}

}  // namespace hyps::cnn::ops
