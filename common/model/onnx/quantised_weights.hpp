// Lossless conversion of weights between 8-bit values and float32.
#pragma once

#include <optional>

#include "common/model/cnn/tensor.hpp"

namespace hyps::onnx {

// Returns (levels - zero_points) * scales. `is_signed`: uint8 `levels` hold the bytes of int8
// values. REQUIRES: the parameters are float32, shaped as common/model/cnn/weight_scales.hpp says.
cnn::Tensor dequantise_weight(const cnn::Tensor& levels, bool is_signed, const cnn::Tensor& scales,
                              const cnn::Tensor& zero_points);

// The operands of a DequantizeLinear node.
struct QuantisedWeight {
  cnn::Tensor levels;
  cnn::Tensor scales;
  cnn::Tensor zero_points;
  std::optional<std::int64_t> axis;
};

// Returns nullopt unless uint8 values reproduce the weight exactly.
std::optional<QuantisedWeight> quantise_weight(const cnn::Tensor& weight,
                                               const cnn::Tensor& scales);

}  // namespace hyps::onnx
