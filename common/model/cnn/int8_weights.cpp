#include "common/model/cnn/int8_weights.hpp"

#include <algorithm>
#include <cmath>

#include "common/model/cnn/quantiser.hpp"

namespace hyps::cnn {
namespace {

float largest_weight_or_pair(std::span<const float> filter, std::size_t taps, bool limits_pairs) {
  float largest = 1e-18F;
  float partner = 0;
  bool is_first = true;
  for (std::size_t tap = 0; tap < taps; ++tap) {
    for (std::size_t at = tap; at < filter.size(); at += taps, is_first = !is_first) {
      largest = std::max(largest, std::max(std::abs(filter[at]), std::abs(partner + filter[at])));
      partner = is_first && limits_pairs ? filter[at] : 0;
    }
  }
  return largest;
}

// Rounds the other way where that costs least.
void cancel_errors(std::span<const float> weights, float step, std::span<std::int8_t> levels) {
  const auto error = [&](std::size_t i) {
    return static_cast<float>(levels[i]) - weights[i] / step;
  };
  float excess = 0;
  for (std::size_t i = 0; i < weights.size(); ++i) excess += error(i);
  if (!std::isfinite(excess)) return;
  const float sign = std::copysign(1.0F, excess);
  for (long flips = std::lround(std::abs(excess)); flips > 0; --flips) {
    std::size_t worst = 0;
    for (std::size_t i = 1; i < weights.size(); ++i)
      worst = sign * error(i) > sign * error(worst) ? i : worst;
    levels[worst] = static_cast<std::int8_t>(levels[worst] - static_cast<int>(sign));
  }
}

}  // namespace

float round_filter(std::span<const float> filter, std::size_t taps, bool limits_pairs,
                   std::span<std::int8_t> levels) {
  // Rounding the other way needs a spare level.
  const float steps = taps > 1 ? INT8_MAX - 1 : INT8_MAX;
  const Quantiser quantiser{largest_weight_or_pair(filter, taps, limits_pairs) / steps, 0};
  std::ranges::transform(filter, levels.begin(), [=](float w) { return quantiser.level_of(w); });
  for (std::size_t at = 0; taps > 1 && at < filter.size(); at += taps)
    cancel_errors(filter.subspan(at, taps), quantiser.scale, levels.subspan(at, taps));
  return quantiser.scale;
}

float lost_by_rounding(std::span<const float> filter, std::span<const std::int8_t> levels,
                       float step, std::span<const float> input_means) {
  float lost = 0;
  std::size_t at = 0;
  for (const float mean : input_means) {
    for (const std::size_t end = at + filter.size() / input_means.size(); at < end; ++at)
      lost += mean * (filter[at] - step * static_cast<float>(levels[at]));
  }
  return lost;
}

}  // namespace hyps::cnn
