// How much the hub writes, and how fast its disk takes it.
#pragma once

#include <cstdint>
#include <deque>
#include <optional>

#include "common/base/time.hpp"

namespace hyps::hub {

class DiskUsage {
 public:
  // About 7 TB a year, which is taken as the life of an ordinary 32 GB card (docs/install.md).
  static constexpr double kCardBytesPerDay = 20e9;

  // `written` is the process's total. Uploads of models are rare, and are not extrapolated.
  void sample(std::int64_t written, bool is_uploading, Milliseconds now);
  [[nodiscard]] std::int64_t written() const { return written_; }
  // Extrapolated from about the last ten minutes.
  [[nodiscard]] double bytes_per_day() const;
  [[nodiscard]] bool knows_rate() const { return recent_seconds_ >= kMinSeconds; }
  // Whether that has exceeded a card's limit for an hour. A short run does no harm.
  [[nodiscard]] bool wears_card() const { return heavy_seconds_ >= 3600; }

  void add_unsynced(std::size_t bytes) { unsynced_ += static_cast<double>(bytes); }
  void begin_sync(Milliseconds now);
  void end_sync(Milliseconds now);
  // The median rate of recent large syncs in bytes per second, or 0 if there has been none.
  [[nodiscard]] double sync_rate() const;

 private:
  static constexpr double kMinSeconds = 60;  // A few images just after the start are not a trend.

  std::int64_t written_ = 0;
  std::optional<Milliseconds> sampled_;
  double recent_bytes_ = 0;  // These two decay exponentially.
  double recent_seconds_ = 0;
  double heavy_seconds_ = 0;

  double unsynced_ = 0;
  double syncing_ = 0;
  Milliseconds sync_began_{0};
  std::deque<double> rates_;
};

}  // namespace hyps::hub
