#include "common/model/cnn/ops/support/dynamic.hpp"

#include <algorithm>
#include <cmath>

#include "common/model/cnn/ops/support/check.hpp"
#include "common/model/cnn/ops/support/slicing.hpp"
#include "common/model/cnn/row_quantiser.hpp"

namespace hyps::cnn::ops {

Status check_dynamic_operands(const NodeContext& context) {
  const auto is_constant = [&](std::size_t input, DType type) {
    return context.constants[input] != nullptr && context.constants[input]->type == type;
  };
  if (context.inputs[0].type != DType::f32 || !is_constant(1, DType::i8) ||
      !is_constant(2, DType::f32) || !is_constant(3, DType::f32)) {
    return context.error("it needs a float32 input, and constant int8 weights, biases and scales");
  }
  const Shape& weights = context.shape(1);
  if (element_count(context.shape(0)) == 0 || element_count(weights) == 0 ||
      extent_product(weights, 1, weights.size()) > IntegerConvKernel::kMaxProducts) {
    return context.error("it is empty, or its rows exceed the range of 32-bit sums");
  }
  HYPS_CHECK(check_shape(context, 2, "bias", {weights[0]}));
  return check_shape(context, 3, "scales", {weights[0]});
}

std::vector<float> multiply_rounded(std::span<const float> row, const Operands& inputs) {
  const auto [low, high] = std::ranges::minmax(row);
  const bool has_nan = std::ranges::any_of(row, [](float x) { return std::isnan(x); });
  const RowQuantiser quantiser(std::min(low, 0.0F), has_nan ? NAN : std::max(high, 0.0F));
  std::vector<int> steps;
  for (const float x : row) {
    steps.push_back(RowQuantiser::level_in(std::fma(x, quantiser.inverse, quantiser.offset)) -
                    quantiser.zero_point());
  }
  const auto* weight = inputs[1]->values<std::int8_t>().data();
  std::vector<float> results;
  for (std::size_t m = 0; m < inputs[2]->f32().size(); ++m) {
    double sum = 0;
    for (const int step : steps) sum += step * *weight++;
    results.push_back(
        static_cast<float>(sum * quantiser.scale * inputs[3]->f32()[m] + inputs[2]->f32()[m]));
  }
  return results;
}

std::optional<NodeSlice> slice_dynamic(const NodeContext& context, int axis, Range range,
                                       int channels) {
  auto slice = slice_weights(context, axis, range, channels, /*outputs=*/0);
  if (slice) slice->inputs[2] = slice->inputs[3] = {0, range};
  return slice;
}

}  // namespace hyps::cnn::ops
