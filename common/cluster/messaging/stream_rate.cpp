#include "common/cluster/messaging/stream_rate.hpp"

#include <algorithm>
#include <functional>

namespace hyps::bus {

namespace {

constexpr std::uint64_t kFewBytes = 64U << 10U;  // tell only if they took long
constexpr Milliseconds kLong{50};
constexpr Milliseconds kLeastTime{2};
constexpr double kMostRate = 125e6;  // beyond a gigabit a link holds up nobody
constexpr double kSame = 0.75;

}  // namespace

void StreamRate::came(const Arrival& arrival) {
  const bool tells = arrival.passed_bytes >= kFewBytes ||
                     (arrival.passed_bytes >= kFewBytes / 4 && arrival.took >= kLong);
  if (!tells) return;
  const double ms = static_cast<double>(std::max(arrival.took, kLeastTime).count());
  rates_[next_++ % rates_.size()] = static_cast<double>(arrival.passed_bytes) / ms * 1e3;
  // The second fastest: of the fastest the begin may have been noticed late.
  auto sorted = rates_;
  std::sort(sorted.begin(), sorted.end(), std::greater<>());
  const double now = std::min(kMostRate, sorted[1] > 0 ? sorted[1] : sorted[0]);
  if (std::min(now, rate_) < std::max(now, rate_) * kSame) rate_ = now;
}

}  // namespace hyps::bus
