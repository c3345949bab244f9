// What Resize and Upsample share: extents from scales or sizes, and all that follows from a plan.
#pragma once

#include <vector>

#include "common/model/cnn/ops/support/resize.hpp"

namespace hyps::cnn::ops {

// Every answer follows from the plan.
using PlanOf = Result<ResizePlan> (*)(const NodeContext&);
Operator resampling(Operator op, PlanOf plan_of);

// One axis for each of the input's. REQUIRES of sizes: one for each axis.
Result<std::vector<ResizeAxis>> axes_by_scales(const NodeContext& context,
                                               const std::vector<float>& scales);
Result<std::vector<ResizeAxis>> axes_by_sizes(const NodeContext& context,
                                              const std::vector<std::int64_t>& sizes);

// Along axes that are left alone. Sizes still name the whole extent.
std::optional<NodeSlice> slice_resized(const NodeContext& context, const ResizePlan& plan, int axis,
                                       Range range);

}  // namespace hyps::cnn::ops
