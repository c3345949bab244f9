// IsInf: whether each element is an infinity of a wanted sign.
#include <cmath>

#include "common/model/cnn/ops/support/pointwise.hpp"

namespace hyps::cnn::ops {

Operator is_inf() {
  using enum AttributeKind;
  const auto test_for = [](const NodeContext& context) {
    return [negative = context.integer("detect_negative", 1) != 0,
            positive = context.integer("detect_positive", 1) != 0](float x) {
      return std::isinf(x) && (x < 0 ? negative : positive);
    };
  };
  const Form form{.attributes = {{"detect_negative", integer}, {"detect_positive", integer}}};
  return predicate({.type = "IsInf", .opset_min = 10, .forms = {form}}, test_for);
}

}  // namespace hyps::cnn::ops
