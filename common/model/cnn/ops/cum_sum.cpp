// CumSum: running sums along one axis.
#include "common/model/cnn/limits.hpp"
#include "common/model/cnn/ops/support/check.hpp"
#include "common/model/cnn/ops/support/elements.hpp"

namespace hyps::cnn::ops {

namespace {

Result<std::size_t> summed_axis(const NodeContext& context, const Tensor& axis) {
  return normal_axis(context, element_as<std::int64_t>(axis, 0), context.shape(0).size());
}

Values infer_running_sums(const NodeContext& context) {
  HYPS_CHECK(check_number(context));
  HYPS_CHECK(check_rank(context, 0, 1, kMaxRank));
  const Value& axis = context.inputs[1];
  if ((axis.type != DType::i64 && axis.type != DType::i32) || element_count(axis.shape) != 1) {
    return context.error("axis must be a single int32 or int64");
  }
  if (context.constants[1] != nullptr) HYPS_CHECK(summed_axis(context, *context.constants[1]));
  return like_first_number(context);
}

Result<std::vector<Tensor>> running_sums(const NodeContext& context, const Operands& inputs) {
  const Tensor& x = *inputs[0];
  HYPS_TRY(const std::size_t axis, summed_axis(context, *inputs[1]));
  const bool exclusive = context.integer("exclusive", 0) != 0;
  const bool reverse = context.integer("reverse", 0) != 0;
  const std::int64_t length = x.shape[axis];
  const std::int64_t inner = extent_product(x.shape, axis + 1, x.shape.size());
  return std::vector{with_element(x.type, [&](auto zero) {
    using Element = decltype(zero);
    const auto from = x.values<Element>();
    std::vector<Element> y(from.size());
    for (std::int64_t line = 0; !y.empty() && line < std::ssize(y) / length; ++line) {
      Wide<Element> sum = zero;
      for (std::int64_t i = 0; i < length; ++i) {
        const auto at = static_cast<std::size_t>(
            (line / inner * length + (reverse ? length - 1 - i : i)) * inner + line % inner);
        const Wide<Element> next = sum + from[at];
        y[at] = static_cast<Element>(exclusive ? sum : next);
        sum = next;
      }
    }
    return Tensor{x.type, x.shape, Blob::of(std::move(y))};
  })};
}

}  // namespace

Operator cum_sum() {
  using enum AttributeKind;
  return {
      .type = "CumSum",
      .opset_min = 11,
      .forms = {{.inputs = {2, 2}, .attributes = {{"exclusive", integer}, {"reverse", integer}}}},
      .outputs = infer_running_sums,
      .flops = output_elements,
      .reference = running_sums};
}

}  // namespace hyps::cnn::ops
