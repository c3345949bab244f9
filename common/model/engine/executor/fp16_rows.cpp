#include "common/model/engine/executor/fp16_rows.hpp"

#include <algorithm>
#include <array>
#include <numbers>
#include <stdexcept>

#if defined(__aarch64__)
#include <arm_neon.h>
#define HYPS_CONVERTS
#else
#include <immintrin.h>
#define HYPS_CONVERTS [[gnu::target("avx,f16c")]]
#endif

namespace hyps::engine {
namespace {

constexpr std::int64_t kHalvesInVector = 8;

#if defined(__aarch64__)
void convert_vector(float* to, const Half* from) {
  const float16x8_t halves = vreinterpretq_f16_u16(vld1q_u16(from));
  vst1q_f32(to, vcvt_f32_f16(vget_low_f16(halves)));
  vst1q_f32(to + 4, vcvt_high_f32_f16(halves));
}

void convert_vector(Half* to, const float* from) {
  const float16x8_t halves = vcvt_high_f16_f32(vcvt_f16_f32(vld1q_f32(from)), vld1q_f32(from + 4));
  vst1q_u16(to, vreinterpretq_u16_f16(halves));
}

// x / (1 + 2^n * 2^f) with |f| <= 1/2. The bounds keep 2^n a normal number.
[[gnu::target("arch=armv8.2-a+fp16"), gnu::always_inline]] inline void swish_vector(Half* values) {
  const auto all = [](float value) { return vdupq_n_f16(static_cast<float16_t>(value)); };
  const float16x8_t scale = all(-std::numbers::log2e_v<float>);
  // Adding 1.5 * 2^10 rounds to an integer, which lands in the low bits. 15 is the exponent's bias.
  const float16x8_t rounding = all(1536 + 15);
  const float16x8_t x = vmaxq_f16(vreinterpretq_f16_u16(vld1q_u16(values)), all(-10.5F));
  const float16x8_t bounded = vminq_f16(x, all(9.5F));
  const float16x8_t rounded = vfmaq_f16(rounding, bounded, scale);
  const float16x8_t power = vreinterpretq_f16_u16(vshlq_n_u16(vreinterpretq_u16_f16(rounded), 10));
  const float16x8_t f = vfmaq_f16(vsubq_f16(rounding, rounded), bounded, scale);
  const float16x8_t series =
      vfmaq_f16(all(1), f, vfmaq_f16(all(0.6933F), f, vfmaq_f16(all(0.2422F), f, all(0.0550F))));
  const float16x8_t divisor = vfmaq_f16(all(1), power, series);
  const float16x8_t estimate = vrecpeq_f16(divisor);
  const float16x8_t sigmoid = vmulq_f16(estimate, vrecpsq_f16(estimate, divisor));
  vst1q_u16(values, vreinterpretq_u16_f16(vmulq_f16(x, sigmoid)));
}
#else
HYPS_CONVERTS void convert_vector(float* to, const Half* from) {
  _mm256_storeu_ps(to, _mm256_cvtph_ps(_mm_loadu_si128(reinterpret_cast<const __m128i*>(from))));
}

HYPS_CONVERTS void convert_vector(Half* to, const float* from) {
  _mm_storeu_si128(reinterpret_cast<__m128i*>(to),
                   _mm256_cvtps_ph(_mm256_loadu_ps(from), _MM_FROUND_TO_NEAREST_INT));
}
#endif

template <typename To, typename From>
HYPS_CONVERTS void convert_rows(Rows<To> to, Rows<From> from, RowsExtent extent) {
  if (to.stride == extent.length && from.stride == extent.length) {
    extent = {1, extent.rows * extent.length};
  }
  const std::int64_t rest = extent.length % kHalvesInVector;
  const std::int64_t full = extent.length - rest;
  for (std::int64_t row = 0; row < extent.rows; ++row) {
    To* y = to.data + row * to.stride;
    const From* x = from.data + row * from.stride;
    for (std::int64_t i = 0; i < full; i += kHalvesInVector) convert_vector(y + i, x + i);
    if (rest == 0) continue;
    std::array<From, kHalvesInVector> last{};
    std::array<To, kHalvesInVector> converted{};
    std::copy_n(x + full, rest, last.data());
    convert_vector(converted.data(), last.data());
    std::copy_n(converted.data(), rest, y + full);
  }
}

}  // namespace

void convert(Rows<float> to, Rows<Half> from, RowsExtent extent) { convert_rows(to, from, extent); }
void convert(Rows<Half> to, Rows<float> from, RowsExtent extent) { convert_rows(to, from, extent); }

void require_finite(Rows<Half> x, RowsExtent extent) {
  constexpr Half kExponent = 0x7c00;
  if (x.stride == extent.length) extent = {1, extent.rows * extent.length};
  Half largest = 0;
  for (std::int64_t row = 0; row < extent.rows; ++row) {
    const Half* values = x.data + row * x.stride;
    for (std::int64_t i = 0; i < extent.length; ++i)
      largest = std::max(largest, static_cast<Half>(values[i] & kExponent));
  }
  if (largest == kExponent) {
    throw std::overflow_error(
        "a feature map exceeds 65504, the range of fp16; use --precision fp32");
  }
}

#if defined(__aarch64__)
[[gnu::target("arch=armv8.2-a+fp16")]] void swish_fp16(Rows<Half> x, RowsExtent extent) {
  if (x.stride == extent.length) extent = {1, extent.rows * extent.length};
  const std::int64_t rest = extent.length % kHalvesInVector;
  const std::int64_t full = extent.length - rest;
  for (std::int64_t row = 0; row < extent.rows; ++row) {
    Half* values = x.data + row * x.stride;
    for (std::int64_t i = 0; i < full; i += kHalvesInVector) swish_vector(values + i);
    if (rest == 0) continue;
    std::array<Half, kHalvesInVector> last{};
    std::copy_n(values + full, rest, last.data());
    swish_vector(last.data());
    std::copy_n(last.data(), rest, values + full);
  }
}
#endif

}  // namespace hyps::engine
