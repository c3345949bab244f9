#include "common/vision/types/portable_math.hpp"

#include <array>
#include <bit>
#include <cmath>
#include <cstdint>
#include <numbers>

namespace hyps::portable {
namespace {

constexpr auto kInverseFactorials = [] {
  std::array<double, 32> values{1};
  for (std::size_t n = 1; n < values.size(); ++n)
    values[n] = values[n - 1] / static_cast<double>(n);
  return values;
}();

// The sum of x^i / (first + 2i)! for i below `count`.
double series(double x, std::size_t first, std::size_t count) {
  double sum = 0;
  while (count-- > 0) sum = sum * x + kInverseFactorials[first + 2 * count];
  return sum;
}

double within_one_turn(double angle) { return std::remainder(angle, 2 * std::numbers::pi); }

// REQUIRES: 0 <= x <= 1.
double atan(double x) {
  for (int halvings = 0; halvings < 2; ++halvings) x /= 1 + hypot(1, x);
  double sum = 0;
  for (int n = 25; n > 0; n -= 2) sum = 1.0 / n - sum * x * x;
  return 4 * x * sum;
}

}  // namespace

double exp(double x) {
  constexpr double kLimit = 708;  // Within it, the result is a normal number.
  if (std::isnan(x)) return x;
  if (std::abs(x) > kLimit) return x < 0 ? 0 : HUGE_VAL;
  const auto doublings = static_cast<std::int64_t>(x * std::numbers::log2e + std::copysign(0.5, x));
  const double rest = x - static_cast<double>(doublings) * std::numbers::ln2;
  const auto power = std::bit_cast<double>(static_cast<std::uint64_t>(doublings + 1023) << 52U);
  return power * (series(rest * rest, 0, 7) + rest * series(rest * rest, 1, 7));
}

double sin(double x) {
  x = within_one_turn(x);
  return x * series(-x * x, 1, 16);
}

double cos(double x) {
  x = within_one_turn(x);
  return series(-x * x, 0, 16);
}

double atan2(double y, double x) {
  const bool is_steep = std::abs(y) > std::abs(x);
  double angle = y == 0 ? 0 : atan(std::abs(is_steep ? x / y : y / x));
  if (is_steep) angle = std::numbers::pi / 2 - angle;
  return std::copysign(std::signbit(x) ? std::numbers::pi - angle : angle, y);
}

double hypot(double x, double y) { return std::sqrt(x * x + y * y); }

}  // namespace hyps::portable
