// DynamicMatMul: a linear layer with int8 weights [outputs, inputs], as DynamicKernel defines it.
#include <algorithm>

#include "common/model/cnn/limits.hpp"
#include "common/model/cnn/ops/support/check.hpp"
#include "common/model/cnn/ops/support/dynamic.hpp"
#include "common/model/cnn/ops/support/slicing.hpp"

namespace hyps::cnn::ops {

namespace {

Values infer_dynamic_product(const NodeContext& context) {
  HYPS_CHECK(check_rank(context, 0, 2, kMaxRank));
  HYPS_CHECK(check_rank(context, 1, 2, 2));
  HYPS_CHECK(check_dynamic_operands(context));
  Shape shape = context.shape(0);
  if (shape.back() != context.shape(1)[1]) return context.error("its weights do not fit its input");
  shape.back() = context.shape(1)[0];
  return one_number(context, std::move(shape));
}

std::vector<Tensor> multiply_dynamic_rows(const NodeContext& context, const Operands& inputs) {
  const auto depth = static_cast<std::size_t>(context.shape(0).back());
  std::vector<float> y;
  for (auto x = inputs[0]->f32(); !x.empty(); x = x.subspan(depth))
    std::ranges::copy(multiply_rounded(x.first(depth), inputs), std::back_inserter(y));
  return {Tensor::floats(context.outputs[0].shape, std::move(y))};
}

int dynamic_product_axis(const NodeContext& context) {
  return static_cast<int>(context.shape(0).size()) - 1;
}

std::optional<NodeSlice> slice_dynamic_product(const NodeContext& context, int axis, Range range) {
  const int last = dynamic_product_axis(context);
  return axis < last ? slice_first_input(context, axis, range)
                     : slice_dynamic(context, axis, range, last);
}

}  // namespace

Operator dynamic_mat_mul() {
  return {.type = "DynamicMatMul",
          .internal = true,
          .forms = {{.inputs = {4, 4}}},
          .role = LayerRole::starts,
          .outputs = infer_dynamic_product,
          .flops =
              [](const NodeContext& context) {
                return capped_product({2, output_elements(context), context.shape(0).back()});
              },
          .reference = multiply_dynamic_rows,
          .kernel = [](const NodeContext& /*context*/) { return DynamicKernel{}; },
          .slice_axis = dynamic_product_axis,
          .slice = slice_dynamic_product};
}

}  // namespace hyps::cnn::ops
