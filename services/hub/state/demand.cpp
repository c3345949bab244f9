#include "services/hub/state/demand.hpp"

#include <algorithm>

#include "services/hub/state/disk_usage.hpp"

namespace hyps::hub {

bool Demand::update(bool has_backlog, Milliseconds patience, Milliseconds now) {
  constexpr Milliseconds kDay = std::chrono::hours(24);
  constexpr Milliseconds kBacklogGap{500};
  constexpr double kBurstBytes = 4e9;

  const double days = std::chrono::duration<double>(now - updated_) / kDay;
  updated_ = now;
  excess_bytes_ = std::max(0.0, excess_bytes_ - days * DiskUsage::kCardBytesPerDay / 2);
  if (has_backlog) {
    if (!backlog_since_ || now - last_backlog_ > kBacklogGap) backlog_since_ = now;
    last_backlog_ = last_job_ = now;
  }
  if (is_streaming_) {
    excess_bytes_ = 0;
    if (now - last_job_ < quiet_) return false;
    // Each change of plan writes the model's partitions again, so recurring bursts back off.
    quiet_ = std::min(quiet_ * 4, kDay);
    ended_ = now;
  } else {
    const bool is_backlogged =
        has_backlog && (now < expected_until_ || now - *backlog_since_ >= patience);
    if (!is_backlogged && excess_bytes_ <= kBurstBytes) return false;
    if (now - ended_ > kDay) quiet_ = kMinQuiet;
  }
  is_streaming_ = !is_streaming_;
  return true;
}

}  // namespace hyps::hub
