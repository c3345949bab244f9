// The attributes that describe a Quantiser: <prefix>scale and <prefix>zero_point.
#pragma once

#include <cmath>

#include "common/model/cnn/operator.hpp"

namespace hyps::cnn::ops {

inline Result<Quantiser> quantiser_of(const NodeContext& context, const std::string& prefix = "") {
  const float scale = context.real((prefix + "scale").c_str(), 1);
  const std::int64_t zero_point = context.integer((prefix + "zero_point").c_str(), 0);
  if (!(scale > 0) || !std::isfinite(scale * Quantiser::kLevels)) {
    return context.error(prefix + "scale must be positive and finite");
  }
  if (zero_point < Quantiser::kLowest || zero_point > Quantiser::kHighest) {
    return context.error(prefix + "zero_point must be from -128 to 127");
  }
  return Quantiser{scale, static_cast<int>(zero_point)};
}

}  // namespace hyps::cnn::ops
