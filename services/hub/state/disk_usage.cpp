#include "services/hub/state/disk_usage.hpp"

#include <algorithm>
#include <cmath>
#include <utility>

namespace hyps::hub {

void DiskUsage::sample(std::int64_t written, bool is_uploading, Milliseconds now) {
  constexpr double kWindowSeconds = 600;
  const auto bytes = static_cast<double>(written - std::exchange(written_, written));
  const auto before = std::exchange(sampled_, now);
  if (!before || is_uploading) return;
  const double seconds = std::chrono::duration<double>(now - *before).count();
  const double decay = std::exp(-seconds / kWindowSeconds);
  recent_bytes_ = recent_bytes_ * decay + bytes;
  recent_seconds_ = recent_seconds_ * decay + seconds;
  heavy_seconds_ = bytes_per_day() > kCardBytesPerDay ? heavy_seconds_ + seconds : 0;
}

double DiskUsage::bytes_per_day() const {
  return recent_bytes_ / std::max(recent_seconds_, kMinSeconds) * 86'400;
}

void DiskUsage::begin_sync(Milliseconds now) {
  syncing_ = std::exchange(unsynced_, 0);
  sync_began_ = now;
}

void DiskUsage::end_sync(Milliseconds now) {
  constexpr double kMinBytes = 4e6;  // A smaller sync measures latency, not bandwidth.
  constexpr std::size_t kRates = 9;
  if (syncing_ < kMinBytes) return;
  rates_.push_back(
      syncing_ /
      std::chrono::duration<double>(std::max(now - sync_began_, Milliseconds(1))).count());
  if (rates_.size() > kRates) rates_.pop_front();
}

double DiskUsage::sync_rate() const {
  std::deque<double> sorted = rates_;
  std::ranges::sort(sorted);
  return sorted.empty() ? 0 : sorted[sorted.size() / 2];
}

}  // namespace hyps::hub
