// Size: the number of elements of a tensor. Shapes are static, so it always is a constant.
#include "common/model/cnn/ops/support/check.hpp"

namespace hyps::cnn::ops {

Operator size() {
  const auto outputs = [](const NodeContext& context) {
    return one_output(context, DType::i64, {});
  };
  const auto reference = [](const NodeContext& context, const Operands& /*inputs*/) {
    return std::vector{Tensor::integers({}, {input_elements(context)})};
  };
  return {.type = "Size", .reads_shapes_only = true, .outputs = outputs, .reference = reference};
}

}  // namespace hyps::cnn::ops
