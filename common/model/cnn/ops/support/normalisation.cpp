#include "common/model/cnn/ops/support/normalisation.hpp"

#include <cmath>

#include "common/model/cnn/limits.hpp"

namespace hyps::cnn::ops {

Operator normalisation(const Operator& op) {
  // Mean, distance, square and its sum, then scale and shift.
  const auto flops = [](const NodeContext& context) {
    return capped_product({6, output_elements(context)});
  };
  return op.inheriting({.flops = flops});
}

Spread spread_of(const NodeContext& context, std::span<const float> x) {
  const auto n = static_cast<double>(x.size());
  double sum = 0;
  for (const float value : x) sum += static_cast<double>(value);
  const double mean = sum / n;
  double squares = 0;
  for (const float value : x) {
    const double distance = static_cast<double>(value) - mean;
    squares += distance * distance;
  }
  const auto epsilon = static_cast<double>(context.real("epsilon", 1e-5F));
  return {mean, std::sqrt(squares / n + epsilon)};
}

void normalise(std::span<const float> x, const Spread& spread, float scale, float shift,
               std::vector<float>& y) {
  const double factor = static_cast<double>(scale) / spread.deviation;
  for (const float value : x) {
    y.push_back(static_cast<float>((static_cast<double>(value) - spread.mean) * factor +
                                   static_cast<double>(shift)));
  }
}

std::vector<Tensor> normalise_channels(const NodeContext& context, const Operands& inputs,
                                       std::int64_t together, std::int64_t scaled) {
  const Shape& shape = context.shape(0);
  const auto plane = static_cast<std::size_t>(extent_product(shape, 2, shape.size()));
  const std::size_t group = plane * static_cast<std::size_t>(together);
  const auto x = inputs[0]->f32();
  const auto scales = inputs[1]->f32();
  std::vector<float> y;
  y.reserve(x.size());
  Spread spread;
  for (std::size_t begin = 0; begin < x.size(); begin += plane) {
    if (begin % group == 0) spread = spread_of(context, x.subspan(begin, group));
    const std::size_t at = begin / plane / static_cast<std::size_t>(scaled) % scales.size();
    normalise(x.subspan(begin, plane), spread, scales[at], inputs[2]->f32()[at], y);
  }
  return {Tensor::floats(shape, std::move(y))};
}

}  // namespace hyps::cnn::ops
