#include "common/model/cnn/histogram.hpp"

#include <algorithm>
#include <bit>
#include <cmath>

namespace hyps::cnn {
namespace {

constexpr unsigned kDroppedBits = 19;  // That leaves 16 bins for each power of two.
constexpr std::size_t kBins = std::size_t{1} << (32 - kDroppedBits);
constexpr float kNegligible = 1e-12F;  // Zeros are exact in any range, and so are fillers.
// Rare large values matter more to a network than their share of the error suggests.
constexpr double kClampingWeight = 8;

// The edge of the bin that is farther from 0.
float outer_edge(std::size_t bin) {
  return std::bit_cast<float>(static_cast<std::uint32_t>(((bin + 1) << kDroppedBits) - 1));
}

struct Bin {
  float value = 0;
  double count = 0;
};

double squared_error(const std::vector<Bin>& bins, const ValueRange& range) {
  const double step = (double{range.high} - range.low) / UINT8_MAX;
  double sum = 0;
  for (const auto& [value, count] : bins) {
    const double lost = double{value} - std::clamp(value, range.low, range.high);
    sum += count * (kClampingWeight * lost * lost + step * step / 12);
  }
  return sum;
}

}  // namespace

Histogram::Histogram() : counts_(kBins) {}

void Histogram::add(std::span<const float> values) {
  for (const float value : values) ++counts_[std::bit_cast<std::uint32_t>(value) >> kDroppedBits];
}

bool Histogram::is_finite() const {
  for (std::size_t bin = 0; bin < kBins; ++bin) {
    if (counts_[bin] > 0 && !std::isfinite(outer_edge(bin))) return false;
  }
  return true;
}

ValueRange Histogram::best_range(const ValueRange& useful) const {
  std::vector<Bin> bins;
  ValueRange best;
  for (std::size_t bin = 0; bin < kBins; ++bin) {
    const float value = std::min(std::max(outer_edge(bin), useful.low), useful.high);
    if (counts_[bin] == 0 || std::abs(value) < kNegligible) continue;
    bins.push_back({value, static_cast<double>(counts_[bin])});
    best = {std::min(best.low, value), std::max(best.high, value)};
  }
  double least = squared_error(bins, best);
  for (int pass = 0; pass < 2; ++pass) {  // The best place of each end depends on the other.
    for (const Bin& bin : bins) {
      ValueRange range = best;
      (bin.value < 0 ? range.low : range.high) = bin.value;
      const double error = squared_error(bins, range);
      if (error < least) best = range;
      least = std::min(least, error);
    }
  }
  return best;
}

}  // namespace hyps::cnn
