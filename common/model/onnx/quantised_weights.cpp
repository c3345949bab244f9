#include "common/model/onnx/quantised_weights.hpp"

#include <algorithm>
#include <cmath>

#include "common/model/cnn/ops/support/elements.hpp"
#include "common/model/cnn/ops/support/rows.hpp"

namespace hyps::onnx {

cnn::Tensor dequantise_weight(const cnn::Tensor& levels, bool is_signed, const cnn::Tensor& scales,
                              const cnn::Tensor& zero_points) {
  std::vector<float> values;
  values.reserve(static_cast<std::size_t>(cnn::element_count(levels.shape)));
  const cnn::ops::BroadcastRows rows({scales.shape, zero_points.shape}, levels.shape);
  rows.for_each([&](const auto& at) {
    auto level = cnn::ops::element_as<float>(levels, values.size());
    if (is_signed && level > INT8_MAX) level -= UINT8_MAX + 1;
    values.push_back((level - zero_points.f32()[at(1)]) * scales.f32()[at(0)]);
  });
  return cnn::Tensor::floats(levels.shape, std::move(values));
}

std::optional<QuantisedWeight> quantise_weight(const cnn::Tensor& weight,
                                               const cnn::Tensor& scales) {
  // Visits each weight's channel and its multiple of that channel's scale, or NaN if it is not one.
  const auto for_each_multiple = [&](const auto& visit) {
    const float* next = weight.f32().data();
    cnn::ops::BroadcastRows({scales.shape}, weight.shape).for_each([&](const auto& at) {
      const float value = *next++;
      const float scale = scales.f32()[at(0)];
      const float multiple = value == 0 ? 0 : std::nearbyint(value / scale);
      visit(at(0), multiple * scale == value ? multiple : NAN);
    });
  };
  std::vector<std::uint8_t> zero_points(scales.f32().size());
  for_each_multiple([&](std::size_t channel, float multiple) {
    if (multiple < 0 && multiple >= -UINT8_MAX) {
      zero_points[channel] = std::max(zero_points[channel], static_cast<std::uint8_t>(-multiple));
    }
  });
  std::vector<std::uint8_t> levels;
  levels.reserve(weight.f32().size());
  for_each_multiple([&](std::size_t channel, float multiple) {
    const float level = multiple + static_cast<float>(zero_points[channel]);
    if (level >= 0 && level <= UINT8_MAX) levels.push_back(static_cast<std::uint8_t>(level));
  });
  if (levels.size() != weight.f32().size()) return std::nullopt;

  std::optional<std::int64_t> axis;
  cnn::Shape shape;
  if (zero_points.size() > 1) {
    axis = std::ranges::max_element(scales.shape) - scales.shape.begin();
    shape = {std::ssize(zero_points)};
  }
  return QuantisedWeight{{cnn::DType::u8, weight.shape, Blob::of(std::move(levels))},
                         {cnn::DType::f32, shape, scales.data},
                         {cnn::DType::u8, shape, Blob::of(std::move(zero_points))},
                         axis};
}

}  // namespace hyps::onnx
