#include "common/plan/profile/measuring/scores.hpp"

#include <cmath>
#include <numeric>

namespace hyps::profile {

Score score_of(std::span<const double> measured, std::span<const double> predicted) {
  const double all = std::accumulate(measured.begin(), measured.end(), 0.0);
  const double mean = all / static_cast<double>(measured.size());
  double off = 0;
  double off_squared = 0;
  double varied = 0;
  for (std::size_t i = 0; i < measured.size(); ++i) {
    const double error = predicted[i] - measured[i];
    off += std::abs(error);
    off_squared += error * error;
    varied += (measured[i] - mean) * (measured[i] - mean);
  }
  return {.r2 = varied > 0 ? 1 - off_squared / varied : 0, .missed = all > 0 ? off / all : 0};
}

}  // namespace hyps::profile
