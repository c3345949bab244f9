// PRelu: x where positive, else slope * x; the slope is broadcast to x, mostly one for a channel.
#include "common/model/cnn/ops/support/broadcasting.hpp"

namespace hyps::cnn::ops {

namespace {

Values infer_sloped(const NodeContext& context) {
  if (broadcast(context.shape(1), context.shape(0)) != context.shape(0)) {
    return context.error("its slope of shape " + to_string(context.shape(1)) +
                         " does not broadcast to " + to_string(context.shape(0)));
  }
  return like_first_input(context);
}

}  // namespace

Operator p_relu() {
  const auto reference = [](const NodeContext& context, const Operands& inputs) {
    const auto sloped = [](double x, double slope) { return x < 0 ? slope * x : x; };
    return std::vector{fold_inputs<float>(inputs, context.outputs[0], sloped)};
  };
  const auto kernel = [](const NodeContext& context) -> Kernel {
    if (context.constants[1] == nullptr) return ReferenceKernel{};
    return PReluKernel{};
  };
  return broadcasting(
      {.type = "PRelu", .outputs = infer_sloped, .reference = reference, .kernel = kernel});
}

}  // namespace hyps::cnn::ops
