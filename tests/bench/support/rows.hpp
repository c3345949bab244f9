// Compares two outputs whose rows, such as boxes with their scores, may be in different orders.
#pragma once

#include <algorithm>
#include <cmath>
#include <limits>
#include <span>
#include <vector>

namespace hyps::bench {

// Pairs each of our rows with the closest one of theirs that is still free, and returns the largest
// difference. It is relative to the largest value of its column or, without `by_column`, of all, so
// that the coordinates of boxes do not hide a wrong score.
inline double row_difference(std::span<const float> ours, std::span<const float> theirs,
                             std::size_t width, bool by_column) {
  std::vector<double> scales(by_column ? width : 1, 1e-30);
  for (std::size_t i = 0; i < theirs.size(); ++i) {
    double& scale = scales[i % scales.size()];
    scale = std::max<double>(scale, std::abs(theirs[i]));
  }
  const auto distance = [&](std::size_t our_row, std::size_t their_row) {
    double largest = 0;
    for (std::size_t i = 0; i < width; ++i) {
      const double gap = std::abs(ours[our_row + i] - theirs[their_row + i]);
      if (std::isnan(gap)) return std::numeric_limits<double>::infinity();
      largest = std::max(largest, gap / scales[i % scales.size()]);
    }
    return largest;
  };
  std::vector<std::size_t> free;  // Where their rows begin.
  for (std::size_t row = 0; row < theirs.size(); row += width) free.push_back(row);
  double worst = 0;
  for (std::size_t row = 0; row < ours.size(); row += width) {
    const auto closest =
        std::ranges::min_element(free, {}, [&](std::size_t other) { return distance(row, other); });
    worst = std::max(worst, distance(row, *closest));
    free.erase(closest);
  }
  return worst;
}

}  // namespace hyps::bench
