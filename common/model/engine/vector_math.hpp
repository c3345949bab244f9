// Elementary functions on vectors of floats. NaN propagates through all of them.
#pragma once

#include <numbers>

#include "common/model/engine/vectors.hpp"

#if defined(__aarch64__)
#include <arm_neon.h>
#endif

namespace hyps::engine {

template <typename V>
HYPS_INLINE V at_least(V x, float bound) {
#if defined(__aarch64__)
  if constexpr (sizeof(V) == sizeof(float32x4_t)) return vmaxq_f32(x, vdupq_n_f32(bound));
#endif
  const V limit = splat<V>(bound);
  return if_less(x, limit, limit, x);
}

template <typename V>
HYPS_INLINE V at_most(V x, float bound) {
#if defined(__aarch64__)
  if constexpr (sizeof(V) == sizeof(float32x4_t)) return vminq_f32(x, vdupq_n_f32(bound));
#endif
  const V limit = splat<V>(bound);
  return if_less(limit, x, limit, x);
}

template <typename V>
HYPS_INLINE V absolute(V x) {
  using Bits = decltype(x < V{});
  return reinterpret_cast<V>(reinterpret_cast<Bits>(x) & 0x7fffffff);
}

// Arguments are clamped to this magnitude, so that e^x and its reciprocal are normal numbers.
inline constexpr float kLargestExponent = 87;
// Adding 1.5 * 2^23 rounds to an integer, which lands in the low bits. 127 is the exponent's bias.
inline constexpr float kRoundedExponent = 12582912 + 127;

// e^x = 2^n * e^r with |r| <= ln(2) / 2. The relative error is below 3e-7.
template <typename V>
HYPS_INLINE V exponential(V x) {
  using Bits = decltype(x < V{});
  constexpr float kLn2High = 0.693359375F;  // It has few bits, so n * kLn2High is exact.
  constexpr float kLn2Low = -2.12194440e-4F;
  x = at_most(at_least(x, -kLargestExponent), kLargestExponent);
  const V rounded = x * std::numbers::log2e_v<float> + kRoundedExponent;
  const V n = rounded - kRoundedExponent;
  const V r = (x - n * kLn2High) - n * kLn2Low;
  const V power = reinterpret_cast<V>(reinterpret_cast<Bits>(rounded) << 23);
  const V series =  // A minimax fit of (e^r - 1) / r.
      0.999999705F +
      r * (0.499991461F + r * (0.166676401F + r * (0.0418983908F + r * 0.0082902295F)));
  return power + (r * power) * series;
}

// 1 / (1 + 2^n * 2^f) with |f| <= 1/2. 2^f is a ratio of two parabolas, with a relative error below
// 5e-7, so one division serves both fractions.
template <typename V>
HYPS_INLINE V sigmoid(V x) {
  using Bits = decltype(x < V{});
  constexpr float kLimit = 80;  // The denominator stays finite, and the result normal.
  constexpr float kScale = -std::numbers::log2e_v<float>;
  x = at_most(at_least(x, -kLimit), kLimit);
  const V rounded = x * kScale + kRoundedExponent;
  const V f = x * kScale - (rounded - kRoundedExponent);
  const V power = reinterpret_cast<V>(reinterpret_cast<Bits>(rounded) << 23);
  const V even = f * f + 25.0391273F;
  const V above = even + 8.67784595F * f;
  const V below = even - 8.67784595F * f;
  return below / (below + power * above);
}

template <typename V>
HYPS_INLINE V swish(V x) {
  return x * sigmoid(x);
}

template <typename V>
HYPS_INLINE V hyperbolic_tangent(V x) {
  // The closed form cancels near zero, where the Taylor series is exact enough.
  const V s = x * x;
  const V series =
      x * (1.0F + s * (-1.0F / 3 + s * (2.0F / 15 + s * (-17.0F / 315 + s * (62.0F / 2835)))));
  const V closed = 1.0F - 2.0F / (1.0F + exponential(2.0F * x));
  return if_less(s, splat<V>(0.09F), series, closed);
}

// x times the normal distribution function. The absolute error of erfc is below 2e-7 (Abramowitz
// and Stegun, 7.1.26).
template <typename V>
HYPS_INLINE V gelu(V x) {
  const V z = at_most(absolute(x) * (std::numbers::sqrt2_v<float> / 2), 8);
  const V t = 1.0F / (1.0F + 0.3275911F * z);
  const V series = 0.254829592F + t * (-0.284496736F +
                                       t * (1.421413741F + t * (-1.453152027F + t * 1.061405429F)));
  const V tail = (0.5F * t) * series * exponential(-z * z);
  return x * if_less(V{}, x, 1.0F - tail, tail);
}

template <typename V>
HYPS_INLINE V gelu_tanh(V x) {
  constexpr float kScale = 1.595769122F;  // 2 * sqrt(2 / pi)
  return x * sigmoid(kScale * x * (1.0F + 0.044715F * x * x));
}

}  // namespace hyps::engine
