// The 256 levels of an 8-bit tensor, and the float32 values that they stand for. The arithmetic is
// single IEEE operations, so it gives the same bits on every processor.
#pragma once

#include <bit>
#include <cstdint>
#include <vector>

namespace hyps::cnn {

struct Quantiser {
  static constexpr int kLowest = -128;
  static constexpr int kHighest = 127;
  static constexpr int kLevels = 256;
  // Adding 1.5 * 2^23 rounds to an integer, which lands in the low bits. Ties go to the even one.
  static constexpr float kRound = 12582912;

  float scale = 1;
  int zero_point = 0;  // The level of 0. That of a uint8 tensor is reduced by 128.

  // Clamps a number of steps from the zero point, or a vector of them. NaN becomes the lowest.
  template <typename Number>
  [[nodiscard, gnu::always_inline]] Number saturate(Number steps) const {
    const Number low = static_cast<float>(kLowest - zero_point) - Number{};
    const Number high = static_cast<float>(kHighest - zero_point) - Number{};
    steps = steps > low ? steps : low;
    return steps < high ? steps : high;
  }
  [[nodiscard]] std::int8_t level_at(float steps) const {
    return static_cast<std::int8_t>(std::bit_cast<int>(saturate(steps) + kRound) + zero_point);
  }
  [[nodiscard]] std::int8_t level_of(float value) const { return level_at(value / scale); }
  [[nodiscard]] float value_of(int level) const {
    return static_cast<float>(level - zero_point) * scale;
  }
  // The value of each level, from the lowest on.
  [[nodiscard]] std::vector<float> values() const {
    std::vector<float> all;
    for (int level = kLowest; level <= kHighest; ++level) all.push_back(value_of(level));
    return all;
  }

  bool operator==(const Quantiser&) const = default;
};

}  // namespace hyps::cnn
