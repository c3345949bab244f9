// Rounds one row of a layer's input to unsigned 8-bit levels that span the row's own range.
#pragma once

#include <algorithm>
#include <bit>
#include <cstdint>

#include "common/model/cnn/quantiser.hpp"

namespace hyps::cnn {

struct RowQuantiser {
  // One level is spare, because the zero point is rounded. No value then needs clamping.
  static constexpr float kSteps = 254;

  // REQUIRES: low <= 0 <= high. If either is not finite, neither is the scale.
  RowQuantiser(float low, float high)
      : scale(std::max(high - low, 1e-30F) / kSteps),
        inverse(1 / scale),
        offset(Quantiser::kRound - low * inverse) {}

  [[nodiscard]] int zero_point() const { return level_in(offset); }
  // The level of x is in the low bits of x * inverse + offset.
  [[nodiscard]] static int level_in(float sum) {
    return std::bit_cast<std::int32_t>(sum) & UINT8_MAX;
  }

  float scale;
  float inverse;
  float offset;
};

}  // namespace hyps::cnn
