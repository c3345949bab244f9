// GroupNormalization: groups of channels of each image by their own mean and variance, then scale
// and bias: one for each group in opset 18 to 20, for each channel since 21.
#include "common/model/cnn/limits.hpp"
#include "common/model/cnn/ops/support/normalisation.hpp"
#include "common/model/cnn/ops/support/slicing.hpp"

namespace hyps::cnn::ops {

namespace {

std::int64_t normalised_groups(const NodeContext& context) {
  return context.integer("num_groups", 0);
}

std::int64_t channels_a_group(const NodeContext& context) {
  return context.shape(0)[1] / normalised_groups(context);
}

// How many channels share a scale.
std::int64_t channels_a_scale(const NodeContext& context) {
  return context.opset < 21 ? channels_a_group(context) : 1;
}

Values infer_groups(const NodeContext& context) {
  HYPS_CHECK(check_rank(context, 0, 2, kMaxRank));
  const std::int64_t channels = context.shape(0)[1];
  const std::int64_t groups = normalised_groups(context);
  if (groups < 1 || channels < 1 || channels % groups != 0) {
    return context.error("num_groups " + std::to_string(groups) + " does not divide " +
                         std::to_string(channels) + " channels");
  }
  const Shape scales{channels / channels_a_scale(context)};
  HYPS_CHECK(check_shape(context, 1, "scale", scales));
  HYPS_CHECK(check_shape(context, 2, "bias", scales));
  return like_first_input(context);
}

// Channels in whole groups.
std::optional<NodeSlice> slice_groups(const NodeContext& context, int axis, Range range) {
  auto slice = slice_channels(context, axis, range);
  if (!slice || axis != 1) return slice;
  const std::int64_t group = channels_a_group(context);
  if (range.begin % group != 0 || range.end % group != 0) return std::nullopt;
  const std::int64_t scaled = channels_a_scale(context);
  slice->node.attributes["num_groups"] = range.size() / group;
  slice->inputs[1] = slice->inputs[2] = {0, {range.begin / scaled, range.end / scaled}};
  return slice;
}

}  // namespace

Operator group_normalization() {
  using enum AttributeKind;
  const auto reference = [](const NodeContext& context, const Operands& inputs) {
    return normalise_channels(context, inputs, channels_a_group(context),
                              channels_a_scale(context));
  };
  return normalisation(
      {.type = "GroupNormalization",
       .opset_min = 18,
       .forms =
           {{.inputs = {3, 3}, .attributes = {{"epsilon", real}, {"num_groups", integer}}},
            {.since = 21,
             .inputs = {3, 3},
             .attributes = {{"epsilon", real}, {"num_groups", integer}, {"stash_type", integer}}}},
       .outputs = infer_groups,
       .reference = reference,
       .slice = slice_groups});
}

}  // namespace hyps::cnn::ops
