// DiskSpace: whether the disk is full, and when to reclaim deleted data (jobs/README.md,
// "Retention").
#pragma once

#include <cstdint>
#include <optional>
#include <utility>

#include "common/base/time.hpp"

namespace hyps::hub {

class DiskSpace {
 public:
  explicit DiskSpace(std::int64_t reserve) : reserve_(reserve) {}

  [[nodiscard]] std::int64_t free() const { return free_.value_or(0); }
  [[nodiscard]] std::int64_t total() const { return total_; }  // 0 until it is measured.
  [[nodiscard]] bool is_full() const { return is_full_; }      // New jobs are refused.
  [[nodiscard]] bool has_room(std::int64_t bytes) const {
    return !free_ || *free_ - bytes >= reserve_;
  }

  void note_deletion() { has_deleted_ = true; }
  // While there is something to prune or reclaim, jobs may use half of the reserve. Returns whether
  // is_full() has changed.
  bool measure(std::int64_t free, std::int64_t total, bool can_prune) {
    const bool may_get_room = free >= reserve_ / 2 && (is_reclaiming_ || has_deleted_ || can_prune);
    return set(free, total, free < reserve_ && (is_full_ || !may_get_room));
  }
  // Returns false if reclaiming is not worth its cost now.
  bool begin_reclaim(Milliseconds now) {
    constexpr Milliseconds kPause{5'000};
    if (is_reclaiming_ || !has_deleted_ || has_room(reserve_)) return false;
    if (has_room(0) && reclaimed_at_ && now - *reclaimed_at_ < kPause) return false;
    has_deleted_ = false;
    return is_reclaiming_ = true;
  }
  // Returns whether is_full() has changed.
  bool end_reclaim(std::int64_t free, std::int64_t total, Milliseconds now) {
    is_reclaiming_ = false;
    reclaimed_at_ = now;
    return set(free, total, free < reserve_);
  }

 private:
  bool set(std::int64_t free, std::int64_t total, bool is_full) {
    free_ = free;
    total_ = total;
    return std::exchange(is_full_, is_full) != is_full;
  }

  const std::int64_t reserve_;
  std::optional<std::int64_t> free_;
  std::int64_t total_ = 0;
  bool is_full_ = false;
  bool has_deleted_ = true;  // Since space was last reclaimed; a previous process may have.
  bool is_reclaiming_ = false;
  std::optional<Milliseconds> reclaimed_at_;
};

}  // namespace hyps::hub
