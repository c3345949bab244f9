#include "common/cluster/voting/compare.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <cmath>
#include <cstring>

namespace hyps::voting {

namespace {

// README.md, "Near", has what they were measured against.
constexpr double kAbsolute = 1e-6;
constexpr double kRelative = 1e-2;
constexpr double kOfScale = 1e-4;

// The bytes may stand anywhere in a received message: not aligned.
double element(const Blob& blob, std::size_t index) {
  float value = 0;
  std::memcpy(&value, blob.data() + index * sizeof(float), sizeof(float));
  return static_cast<double>(value);
}

Comparison unlike(std::string text) { return {false, 0, std::move(text)}; }

}  // namespace

bool Tolerance::allows(double a, double b) const {
  if (a == b || (std::isnan(a) && std::isnan(b))) return true;
  if (!std::isfinite(a) || !std::isfinite(b)) return false;
  return std::abs(a - b) <= atol + rtol * std::max(std::abs(a), std::abs(b));
}

Tolerance tolerance_at(double scale) { return {kAbsolute + kOfScale * scale, kRelative}; }

double scale_of(const Blob& tensor) {
  double largest = 0;
  for (std::size_t i = 0; i < tensor.size() / sizeof(float); ++i) {
    const double value = std::abs(element(tensor, i));
    if (std::isfinite(value)) largest = std::max(largest, value);
  }
  return largest;
}

Comparison compare(const Blob& a, const Blob& b, double slack) {
  if (a.size() != b.size()) {
    return unlike(fmt::format("{} bytes against {}", a.size(), b.size()));
  }
  if (a.size() % sizeof(float) != 0) return unlike("the outputs are not float32 tensors");
  const std::size_t count = a.size() / sizeof(float);
  const Tolerance usual = tolerance_at(std::max(scale_of(a), scale_of(b)));
  const Tolerance tolerance{slack * usual.atol, slack * usual.rtol};
  Comparison result{true, 0, {}};
  std::size_t worst = 0;
  std::size_t beyond = 0;
  for (std::size_t i = 0; i < count; ++i) {
    const double x = element(a, i);
    const double y = element(b, i);
    const bool near = tolerance.allows(x, y);
    if (!std::isfinite(x) || !std::isfinite(y)) {
      if (near) continue;
      return unlike(fmt::format("element {} of {} is {} against {}", i, count, x, y));
    }
    if (!near) ++beyond;
    const double difference = std::abs(x - y);
    if (difference <= result.largest) continue;
    result.largest = difference;
    worst = i;
  }
  result.agree = beyond == 0;
  if (result.largest == 0) {
    result.text = "no difference";
    return result;
  }
  result.text = fmt::format("largest difference {:.3g} at element {} of {} ({:.9g} against {:.9g})",
                            result.largest, worst, count, element(a, worst), element(b, worst));
  if (beyond > 0) result.text += fmt::format(", {} beyond the tolerance", beyond);
  return result;
}

}  // namespace hyps::voting
