// Mean: the average of one or more inputs, broadcast as in numpy.
#include "common/model/cnn/ops/support/broadcasting.hpp"

namespace hyps::cnn::ops {

namespace {

std::vector<Tensor> average_inputs(const NodeContext& context, const Operands& inputs) {
  return {broadcast_elements<float>(inputs, context.outputs[0], [&](const auto& at) {
    double sum = 0;
    for (std::size_t i = 0; i < inputs.size(); ++i) {
      sum += static_cast<double>(inputs[i]->f32()[at(i)]);
    }
    return sum / static_cast<double>(inputs.size());
  })};
}

}  // namespace

Operator mean() {
  const auto outputs = [](const NodeContext& context) -> Values {
    HYPS_CHECK(check_floats(context));
    return broadcast_inputs(context);
  };
  return broadcasting({.type = "Mean",
                       .forms = {{.inputs = {1, kAny}}},
                       .outputs = outputs,
                       .reference = average_inputs});
}

}  // namespace hyps::cnn::ops
