// ScaleOut: how many more workers the hub asks the managers for, by partition.
#pragma once

#include <algorithm>
#include <optional>

#include "services/hub/state/plan_table.hpp"

namespace hyps::hub {

struct Crowd {                        // tasks of a partition that wait (dispatch/crowds.hpp)
  std::optional<Milliseconds> since;  // nullopt: it has just been answered with one more worker
  Milliseconds last{0};
  Milliseconds until{0};
  int wanted = 0;  // further workers of the partition
};

class ScaleOut : public Table<PartitionKey, Crowd> {
 public:
  // The partition should have further workers for a minute. Returns whether that is new.
  bool request_backup(const PartitionKey& key, Milliseconds now, int count = 1) {
    Crowd& crowd = rows_[key];
    crowd.until = std::max(crowd.until, now + kBackupStays);
    return std::exchange(crowd.wanted, std::max(crowd.wanted, count)) < count;
  }
  // A task of the partition is waiting. Returns how long the backlog has lasted.
  Milliseconds note_backlog(const PartitionKey& key, Milliseconds now) {
    Crowd& crowd = rows_[key];
    if (!crowd.since || now - crowd.last > kMaxGap) crowd.since = now;
    crowd.last = now;
    crowd.until = now + (crowd.wanted == 0 ? kMaxGap : kHelpStays);
    return now - *crowd.since;
  }
  // Returns the new number of extra workers.
  int add_worker(const PartitionKey& key, Milliseconds now) {
    Crowd& crowd = rows_.at(key);
    crowd.until = now + kHelpStays;
    crowd.since.reset();
    return ++crowd.wanted;
  }
  using Table::remove_if;

 private:
  static constexpr Milliseconds kMaxGap{1'000};  // Between two waiting tasks of one backlog.
  static constexpr Milliseconds kBackupStays{60'000};
  static constexpr Milliseconds kHelpStays{600'000};
};

}  // namespace hyps::hub
