// Flatten: any tensor as a matrix, cut before `axis`.
#include "common/model/cnn/ops/support/moving.hpp"

namespace hyps::cnn::ops {

Operator flatten() {
  const auto outputs = [](const NodeContext& context) -> Values {
    const Shape& shape = context.shape(0);
    HYPS_TRY(const std::size_t axis,
             normal_axis(context, context.integer("axis", 1), shape.size(), shape.size() + 1));
    return one_moved(context,
                     {extent_product(shape, 0, axis), extent_product(shape, axis, shape.size())});
  };
  return view({.type = "Flatten",
               .forms = {{.attributes = {{"axis", AttributeKind::integer}}}},
               .outputs = outputs});
}

}  // namespace hyps::cnn::ops
