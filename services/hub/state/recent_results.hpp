// RecentResults: how many jobs have ended in each minute of the last hour, and in each second of
// the last two minutes. A restarted hub adds the jobs that it still has to a stored record.
#pragma once

#include <map>
#include <string>
#include <utility>
#include <vector>

#include "common/base/result.hpp"
#include "services/hub/state/job.hpp"

namespace hyps::hub {

class RecentResults {
 public:
  struct Minute {
    std::int64_t done = 0;
    std::int64_t failed = 0;
    std::int64_t latency_ms = 0;  // The sum of those that are done.
    std::int64_t longest_ms = 0;
  };

  // Counts a job that ended at `at`, unless the restored record includes it.
  void add(const JobSummary& job, Milliseconds at, Milliseconds now);

  // The last hour, oldest first. Each minute comes with its age in minutes.
  [[nodiscard]] std::vector<std::pair<std::int64_t, Minute>> last_hour(Milliseconds now) const;
  // The results in each of the last 120 whole seconds, oldest first.
  [[nodiscard]] std::vector<int> last_seconds(Milliseconds now) const;

  // Whether the figures would lack this job after a restart, once its own record is deleted.
  [[nodiscard]] bool depends_on(const JobSummary& job, Milliseconds at, Milliseconds now) const;
  // The record to store, which includes every job so far.
  std::string take_record(const Now& now);
  // REQUIRES: no job has been added.
  Status restore(const std::string& record, const Now& now);

 private:
  std::map<std::int64_t, Minute> minutes_;  // These two are on the steady clock.
  std::map<std::int64_t, int> seconds_;
  std::uint64_t latest_ = 0;  // These three are values of JobSummary::ended.
  std::uint64_t recorded_through_ = 0;
  std::uint64_t restored_through_ = 0;
};

}  // namespace hyps::hub
