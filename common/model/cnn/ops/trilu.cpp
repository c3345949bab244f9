// Trilu: keeps the upper or lower triangle of each matrix, bounded by diagonal k, and zeroes the
// rest.
#include "common/model/cnn/limits.hpp"
#include "common/model/cnn/ops/support/check.hpp"
#include "common/model/cnn/ops/support/elements.hpp"

namespace hyps::cnn::ops {

namespace {

Values infer_triangle(const NodeContext& context) {
  HYPS_CHECK(check_rank(context, 0, 2, kMaxRank));
  if (context.has_input(1) &&
      (context.inputs[1].type != DType::i64 || element_count(context.shape(1)) != 1)) {
    return context.error("k must be a single int64");
  }
  return one_moved(context, context.shape(0));
}

std::vector<Tensor> keep_triangle(const NodeContext& context, const Operands& inputs) {
  const Tensor& x = *inputs[0];
  const std::int64_t k = context.has_input(1) ? inputs[1]->i64()[0] : 0;
  const bool upper = context.integer("upper", 1) != 0;
  const std::int64_t rows = x.shape[x.shape.size() - 2];
  const std::int64_t columns = x.shape.back();
  std::int64_t index = 0;
  return {with_bits(x.type, [&](auto zero) {
    using Bits = decltype(zero);
    return map_elements<Bits, Bits>(x, context.outputs[0], [&](Bits element) {
      const std::int64_t diagonal = index % columns - index / columns % rows;
      ++index;
      return (upper ? diagonal >= k : diagonal <= k) ? element : zero;
    });
  })};
}

}  // namespace

Operator trilu() {
  return {.type = "Trilu",
          .opset_min = 14,
          .forms = {{.inputs = {1, 2}, .attributes = {{"upper", AttributeKind::integer}}}},
          .outputs = infer_triangle,
          .reference = keep_triangle};
}

}  // namespace hyps::cnn::ops
