// Finds the range in which 256 levels represent a feature map's values best.
#pragma once

#include <cstdint>
#include <span>
#include <vector>

namespace hyps::cnn {

struct ValueRange {
  float low = 0;
  float high = 0;
};

// Its bins are the leading bits of a float, so it needs no range in advance.
class Histogram {
 public:
  Histogram();

  void add(std::span<const float> values);
  [[nodiscard]] bool is_finite() const;
  // The range that contains 0 and has the least squared error from rounding and clamping. Values
  // may be clamped to `useful` at no cost.
  [[nodiscard]] ValueRange best_range(const ValueRange& useful) const;

 private:
  std::vector<std::uint64_t> counts_;
};

}  // namespace hyps::cnn
