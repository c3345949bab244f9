// Measures events per second over the last ten seconds, in constant memory.
#pragma once

#include <algorithm>
#include <deque>

#include "common/base/time.hpp"

namespace hyps {

class RateMeter {
 public:
  void add(Milliseconds now) {
    while (!buckets_.empty() && now - buckets_.front().begin >= kWindow) buckets_.pop_front();
    if (buckets_.empty()) since_ = now;
    if (buckets_.empty() || now - buckets_.back().begin >= kBucket) buckets_.push_back({now, 0});
    ++buckets_.back().count;
  }

  [[nodiscard]] double per_second(Milliseconds now) const {
    double count = 0;
    for (const Bucket& bucket : buckets_) count += now - bucket.begin < kWindow ? bucket.count : 0;
    // After a pause, the first event only starts the clock.
    if (now - since_ < kWindow) count = std::max(0.0, count - 1);
    return count /
           std::chrono::duration<double>(std::clamp(now - since_, kBucket, kWindow)).count();
  }

 private:
  static constexpr Milliseconds kWindow{10'000};
  static constexpr Milliseconds kBucket{100};
  struct Bucket {
    Milliseconds begin;
    int count;
  };
  std::deque<Bucket> buckets_;
  Milliseconds since_{0};
};

}  // namespace hyps
