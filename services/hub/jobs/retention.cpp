#include "services/hub/jobs/retention.hpp"

#include <iterator>

namespace hyps::hub {

namespace {

// The dashboard shows the latest image of each source, however busy the others are.
std::set<JobId> latest_of_each_source(const State& s) {
  constexpr std::size_t kMaxSources = 32;
  std::set<JobId> latest;
  if (!s.config.show_pictures || s.config.keep_feature_maps == 0) return latest;
  std::set<Line> seen;
  const auto& kept = s.finished.kept(JobState::done).with_feature_maps;
  for (auto at = kept.rbegin(); at != kept.rend() && seen.size() < kMaxSources; ++at) {
    const JobSummary& job = s.finished.at(at->second).summary;
    if (!job.source.empty() && seen.emplace(job.model, job.source).second) latest.insert(job.id);
  }
  return latest;
}

constexpr std::int64_t kMinLimitForNotable = 500;  // A lower limit is kept exactly.

struct Pruned {
  Now now;
  FinishedJobs& finished;
  JobStore& store;
  std::set<JobId> spared;  // From the limits on counts, but not from those on age and size.
  const std::set<JobId>& notable;
};

void drop_feature_maps_of(const Finished& job, Pruned& pruned) {
  if (pruned.finished.drop_feature_maps(job.summary.id)) pruned.store.delete_tensors(job.summary);
}

void forget(const Finished& job, Pruned& pruned) {
  drop_feature_maps_of(job, pruned);
  RecentResults& recent = pruned.finished.recent();
  if (recent.depends_on(job.summary, job.since, pruned.now.steady))
    pruned.store.save_hour(recent.take_record(pruned.now));
  pruned.store.delete_record(job.summary);
  pruned.finished.remove(job.summary.id);
}

void forget_above(const State& s, JobState outcome, std::int64_t most, Pruned& pruned) {
  const Kept& kept = s.finished.kept(outcome);
  // Jobs in doubt come on top of the limit. Passing over them is slow, so it is done in batches.
  const bool has_doubts = outcome == JobState::done && !s.doubted.empty();
  if (has_doubts && std::ssize(kept.jobs) < most + std::ssize(s.doubted) + kPruneBatch) return;
  auto at = kept.jobs.begin();
  for (auto left = std::ssize(kept.jobs); left > most; --left) {
    const JobId id = (at++)->second;
    if (s.doubted.contains(id)) continue;
    if (s.finished.unannounced().contains(id)) continue;  // its answer is still needed
    if (pruned.spared.contains(id)) continue;
    if (most >= kMinLimitForNotable && pruned.notable.contains(id)) continue;
    forget(s.finished.at(id), pruned);
  }
}

// Records leave half of the memory to images and feature maps. The latest stays whatever its size.
void forget_volatile(const State& s, Pruned& pruned) {
  const auto& jobs = s.finished.volatile_jobs();
  auto at = jobs.begin();
  for (auto left = std::ssize(jobs); left > 1; --left) {
    if (s.finished.volatile_record_bytes() <= s.config.max_volatile_bytes / 2) return;
    const JobId id = (at++)->second;
    if (!s.finished.unannounced().contains(id)) forget(s.finished.at(id), pruned);
  }
}

// Failed jobs have their input only, and a bound of their own.
void drop_many_and_old(const State& s, Pruned& pruned) {
  const std::chrono::hours longest(s.config.keep_feature_maps_hours);
  const auto& kept = s.finished.kept(JobState::done).with_feature_maps;
  auto at = kept.begin();
  for (auto left = std::ssize(kept); left > 0; --left) {
    const Finished& oldest = s.finished.at((at++)->second);
    const bool is_recent = s.now.steady - oldest.since <= longest;
    if (is_recent && left <= s.config.keep_feature_maps) return;
    const JobId& id = oldest.summary.id;
    if (is_recent && (pruned.spared.contains(id) || s.doubted.contains(id))) continue;
    drop_feature_maps_of(oldest, pruned);
  }
}

void drop_above(const State& s, std::int64_t most_bytes, Pruned& pruned) {
  const auto& done = s.finished.kept(JobState::done).with_feature_maps;
  const auto& failed = s.finished.kept(JobState::failed).with_feature_maps;
  // One that has no room alone need not take the others along.
  for (const auto* kept : {&done, &failed}) {
    if (kept->empty()) continue;
    const Finished& newest = s.finished.at(kept->rbegin()->second);
    if (newest.feature_map_bytes > most_bytes) drop_feature_maps_of(newest, pruned);
  }
  while (s.finished.bytes() > most_bytes && !(done.empty() && failed.empty())) {
    const bool is_done = failed.empty() || (!done.empty() && *done.begin() < *failed.begin());
    drop_feature_maps_of(s.finished.at((is_done ? done : failed).begin()->second), pruned);
  }
}

// Feature maps may use the memory that unfinished jobs and records leave.
void drop_volatile(const State& s, Pruned& pruned) {
  const std::int64_t limit =
      std::max<std::int64_t>(0, s.config.max_volatile_bytes - s.jobs.volatile_bytes() -
                                    s.finished.volatile_record_bytes());
  for (const JobState outcome : {JobState::failed, JobState::done}) {
    const auto& kept = s.finished.kept(outcome).with_feature_maps;
    auto at = kept.begin();
    while (s.finished.volatile_bytes() > limit && at != kept.end()) {
      const Finished& job = s.finished.at((at++)->second);
      if (!job.summary.is_durable) drop_feature_maps_of(job, pruned);
    }
  }
}

void drop_feature_maps(const State& s, Pruned& pruned) {
  drop_many_and_old(s, pruned);
  drop_volatile(s, pruned);
  if (!s.disk.has_room(0)) {
    drop_above(s, -1, pruned);
  } else if (s.disk.total() > 0) {
    drop_above(s, s.disk.total() / 100 * s.config.keep_feature_maps_percent, pruned);
  }
}

}  // namespace

void prune(const State& s, const std::set<JobId>& notable, FinishedJobs& finished,
           JobStore& store) {
  Pruned pruned{s.now, finished, store, latest_of_each_source(s), notable};
  forget_above(s, JobState::done, s.config.keep_finished_jobs, pruned);
  forget_above(s, JobState::failed, s.config.keep_failed_jobs, pruned);
  forget_above(s, JobState::superseded, s.config.keep_finished_jobs, pruned);
  forget_volatile(s, pruned);
  drop_feature_maps(s, pruned);
}

}  // namespace hyps::hub
