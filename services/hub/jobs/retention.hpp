// What is kept of finished jobs, and for how long.
#pragma once

#include "services/hub/storage/job_store.hpp"

namespace hyps::hub {

// While jobs are in doubt, this many records may wait for their deletion.
inline constexpr std::int64_t kPruneBatch = 64;

// The oldest above keep_finished_jobs (failed ones: keep_failed_jobs; superseded ones are counted
// apart) are forgotten, answers and all. Feature maps go of jobs above keep_feature_maps, older
// than keep_feature_maps_hours or beyond keep_feature_maps_percent of the disk; all of them when
// the disk reserve is reached. Of a failed job only the input is there; it goes for want of disk
// only. Jobs without durability are also limited by max_volatile_bytes.
// The records of the `notable` jobs stay, because incidents link to them.
void prune(const State& s, const std::set<JobId>& notable, FinishedJobs& finished, JobStore& store);

}  // namespace hyps::hub
