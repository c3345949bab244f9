// Shape: the extents of a tensor, from `start` to `end` since opset 15. Shapes are static, so it
// always is a constant.
#include <algorithm>

#include "common/model/cnn/ops/support/check.hpp"

namespace hyps::cnn::ops {

namespace {

Shape named_extents(const NodeContext& context) {
  const Shape& shape = context.shape(0);
  const auto rank = static_cast<std::int64_t>(shape.size());
  const auto bound = [&](const char* name, std::int64_t otherwise) {
    const std::int64_t axis = context.integer(name, otherwise);
    return std::clamp<std::int64_t>(axis < 0 ? axis + rank : axis, 0, rank);
  };
  const std::int64_t start = bound("start", 0);
  const std::int64_t end = std::max(start, bound("end", rank));
  return {shape.begin() + start, shape.begin() + end};
}

}  // namespace

Operator shape() {
  using enum AttributeKind;
  const auto outputs = [](const NodeContext& context) {
    return one_output(context, DType::i64,
                      {static_cast<std::int64_t>(named_extents(context).size())});
  };
  const auto reference = [](const NodeContext& context, const Operands& /*inputs*/) {
    return std::vector{Tensor::integers(context.outputs[0].shape, named_extents(context))};
  };
  return {.type = "Shape",
          .forms = {{.attributes = {{"end", integer}, {"start", integer}}}},
          .reads_shapes_only = true,
          .outputs = outputs,
          .reference = reference};
}

}  // namespace hyps::cnn::ops
