// InstanceNormalization: each channel of each image by its own mean and variance, then scale and
// shift of the channel.
#include "common/model/cnn/limits.hpp"
#include "common/model/cnn/ops/support/normalisation.hpp"
#include "common/model/cnn/ops/support/slicing.hpp"

namespace hyps::cnn::ops {

namespace {

Values infer_instances(const NodeContext& context) {
  HYPS_CHECK(check_rank(context, 0, 3, kMaxRank));
  HYPS_CHECK(check_shape(context, 1, "scale", {context.shape(0)[1]}));
  HYPS_CHECK(check_shape(context, 2, "bias", {context.shape(0)[1]}));
  return like_first_input(context);
}

}  // namespace

Operator instance_normalization() {
  const auto reference = [](const NodeContext& context, const Operands& inputs) {
    return normalise_channels(context, inputs, 1, 1);
  };
  const auto slice = [](const NodeContext& context, int axis, Range range) {
    auto part = slice_channels(context, axis, range);
    if (part && axis == 1) part->inputs[1] = part->inputs[2] = {0, range};
    return part;
  };
  return normalisation(
      {.type = "InstanceNormalization",
       .forms = {{.inputs = {3, 3}, .attributes = {{"epsilon", AttributeKind::real}}}},
       .outputs = infer_instances,
       .reference = reference,
       .slice = slice});
}

}  // namespace hyps::cnn::ops
