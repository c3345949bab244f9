// Upsample, the elder form of Resize, up to opset 9: nearest or linear by scales, an attribute
// before opset 9, a constant input in it.
#include "common/model/cnn/ops/support/resize_axes.hpp"

namespace hyps::cnn::ops {

namespace {

Result<std::vector<float>> upsample_scales(const NodeContext& context) {
  if (context.has_input(1)) return constant_floats(context, 1, "scales");
  const auto found = context.node.attributes.find("scales");
  if (found == context.node.attributes.end()) return context.error("attribute 'scales' is missing");
  return std::get<std::vector<float>>(found->second);
}

Result<ResizePlan> upsample_plan(const NodeContext& context) {
  ResizePlan plan;
  plan.coordinates = Coordinates::asymmetric;
  plan.nearest = Nearest::floor;
  const std::string mode = context.text("mode", "nearest");
  if (mode == "linear" || mode == "bilinear") {
    plan.mode = Resampling::linear;
  } else if (mode != "nearest") {
    return context.unsupported("mode '" + mode + "' is not one of nearest, linear");
  }
  HYPS_TRY(const std::vector<float> scales, upsample_scales(context));
  HYPS_TRY(plan.axes, axes_by_scales(context, scales));
  return plan;
}

}  // namespace

Operator upsample() {
  using enum AttributeKind;
  return resampling({.type = "Upsample",
                     .opset_max = 9,
                     .forms = {{.attributes = {{"mode", text}, {"scales", reals}}},
                               {.since = 9, .inputs = {2, 2}, .attributes = {{"mode", text}}}}},
                    upsample_plan);
}

}  // namespace hyps::cnn::ops
