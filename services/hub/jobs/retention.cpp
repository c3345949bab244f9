#include "services/hub/jobs/retention.hpp"

#include <iterator>

#include "services/hub/clients/hour.hpp"
#include "services/hub/records/keys.hpp"

namespace hyps::hub {

namespace {

constexpr Milliseconds kPrunePeriod{60'000};
constexpr Milliseconds kUploadSettles{3'000};
constexpr Milliseconds kReclaimPause{5'000};

bool is_below_reserve(const State& s) {
  return s.disk_free && *s.disk_free < s.config.disk_reserve_bytes;
}

// The dashboard shows the latest image of each source, however busy the others are.
std::set<JobId> latest_of_each_source(const State& s) {
  constexpr std::size_t kMaxSources = 32;
  std::set<JobId> latest;
  if (!s.config.show_pictures || s.config.keep_feature_maps == 0) return latest;
  std::set<Line> seen;
  const auto& kept = s.done.with_feature_maps;
  for (auto at = kept.rbegin(); at != kept.rend() && seen.size() < kMaxSources; ++at) {
    const JobSummary& job = s.finished.at(at->second).summary;
    if (!job.source.empty() && seen.emplace(job.model, job.source).second) latest.insert(job.id);
  }
  return latest;
}

struct Pruned {
  std::set<JobId> spared;  // From the limits on counts, but not from those on age and size.
  std::vector<JobId> records;
  std::vector<JobId> feature_maps;
};

Kept::Place place_of(const Finished& job) { return {job.summary.ended, job.summary.id}; }

Kept& kept_of(State& s, const Finished& job) {
  if (job.summary.state == JobState::superseded) return s.superseded;
  return job.summary.state == JobState::failed ? s.failed : s.done;
}

void drop_feature_maps_of(State& s, Finished& job, Pruned& pruned) {
  if (!job.has_feature_maps) return;
  job.has_feature_maps = false;
  s.feature_map_bytes -= job.feature_map_bytes;
  if (!job.summary.is_durable) s.volatile_kept_bytes -= job.feature_map_bytes;
  kept_of(s, job).with_feature_maps.erase(place_of(job));
  pruned.feature_maps.push_back(job.summary.id);
}

void forget_above(State& s, Kept& kept, std::int64_t most, Pruned& pruned) {
  auto at = kept.jobs.begin();
  for (auto left = std::ssize(kept.jobs); left > most; --left) {
    const JobId id = (at++)->second;
    if (s.unannounced.contains(id)) continue;  // its answer is still needed
    if (pruned.spared.contains(id)) continue;
    const auto job = s.finished.find(id);
    drop_feature_maps_of(s, job->second, pruned);
    kept.jobs.erase(place_of(job->second));
    pruned.records.push_back(id);
    s.finished.erase(job);
  }
}

// Of the jobs that have feature maps.
Finished& oldest_of(State& s, const Kept& kept) {
  return s.finished.at(kept.with_feature_maps.begin()->second);
}
Finished& newest_of(State& s, const Kept& kept) {
  return s.finished.at(kept.with_feature_maps.rbegin()->second);
}

// Failed jobs have their input only, and a bound of their own.
void drop_many_and_old(State& s, Pruned& pruned) {
  const std::chrono::hours longest(s.config.keep_feature_maps_hours);
  auto at = s.done.with_feature_maps.begin();
  for (auto left = std::ssize(s.done.with_feature_maps); left > 0; --left) {
    Finished& oldest = s.finished.at((at++)->second);
    const bool is_recent = s.now.steady - oldest.since <= longest;
    if (is_recent && left <= s.config.keep_feature_maps) return;
    if (is_recent && pruned.spared.contains(oldest.summary.id)) continue;
    drop_feature_maps_of(s, oldest, pruned);
  }
}

void drop_above(State& s, std::int64_t most_bytes, Pruned& pruned) {
  // One that has no room alone need not take the others along.
  for (Kept* kept : {&s.done, &s.failed}) {
    if (kept->with_feature_maps.empty()) continue;
    Finished& newest = newest_of(s, *kept);
    if (newest.feature_map_bytes > most_bytes) drop_feature_maps_of(s, newest, pruned);
  }
  while (s.feature_map_bytes > most_bytes) {
    const auto& done = s.done.with_feature_maps;
    const auto& failed = s.failed.with_feature_maps;
    if (done.empty() && failed.empty()) return;
    const bool is_done = failed.empty() || (!done.empty() && *done.begin() < *failed.begin());
    drop_feature_maps_of(s, oldest_of(s, is_done ? s.done : s.failed), pruned);
  }
}

// Finished jobs may use the memory that unfinished ones leave.
void drop_volatile(State& s, Pruned& pruned) {
  const std::int64_t limit =
      std::max<std::int64_t>(0, s.config.max_volatile_bytes - s.volatile_queued_bytes);
  for (Kept* kept : {&s.failed, &s.done}) {
    auto at = kept->with_feature_maps.begin();
    while (s.volatile_kept_bytes > limit && at != kept->with_feature_maps.end()) {
      Finished& job = s.finished.at((at++)->second);
      if (!job.summary.is_durable) drop_feature_maps_of(s, job, pruned);
    }
  }
}

void drop_feature_maps(State& s, Pruned& pruned) {
  drop_many_and_old(s, pruned);
  drop_volatile(s, pruned);
  if (is_below_reserve(s)) {
    drop_above(s, -1, pruned);
  } else if (s.disk_total > 0) {
    drop_above(s, s.disk_total / 100 * s.config.keep_feature_maps_percent, pruned);
  }
}

// When it is tried again, a job-id may have come again: what is stored under it now is needed.
store::Batch batch_of(const State& s, const Pruned& pruned) {
  store::Batch batch;
  for (const JobId& id : pruned.records) {
    if (!s.unfinished.contains(id) && !s.finished.contains(id))
      batch.deletes.push_back(job_key(id));
  }
  for (const JobId& id : pruned.feature_maps) {
    const auto job = s.finished.find(id);
    const bool again = job != s.finished.end() && job->second.has_feature_maps;
    if (again || s.unfinished.contains(id)) continue;
    batch.delete_prefixes.push_back(feature_maps_of(id));
    batch.delete_prefixes.push_back(feature_map_refs_of(id));
  }
  return batch;
}

}  // namespace

Finished& remember(State& s, Finished job) {
  const JobId id = job.summary.id;
  Kept& kept = kept_of(s, job);
  kept.jobs.insert(place_of(job));
  note_end(s, job);
  if (job.has_feature_maps) {
    kept.with_feature_maps.insert(place_of(job));
    s.feature_map_bytes += job.feature_map_bytes;
    if (!job.summary.is_durable) s.volatile_kept_bytes += job.feature_map_bytes;
  }
  return s.finished.insert_or_assign(id, std::move(job)).first->second;
}

namespace {

void set_disk(State& s, const DiskFree& disk, bool is_full) {
  s.disk_free = disk.bytes;
  s.disk_total = disk.total;
  if (is_full != s.is_disk_full) s.status_due = s.prune_due = true;
  s.is_disk_full = is_full;
}

}  // namespace

// Before jobs are refused, what was deleted is given back; meanwhile half of the reserve may go.
void on_disk_free(State& s, const DiskFree& disk) {
  s.disk_usage.sample(disk.written, s.now.steady - s.last_part < kUploadSettles, s.now.steady);
  const std::int64_t reserve = s.config.disk_reserve_bytes;
  const bool may_get_room =
      disk.bytes >= reserve / 2 && (s.is_reclaiming || s.has_deleted || s.feature_map_bytes > 0);
  set_disk(s, disk, disk.bytes < reserve && (s.is_disk_full || !may_get_room));
  if (disk.bytes < reserve) s.prune_due = true;
}

void on_space_reclaimed(State& s, const SpaceReclaimed& event) {
  s.is_reclaiming = false;
  s.reclaimed_at = s.now.steady;
  set_disk(s, event.disk, event.disk.bytes < s.config.disk_reserve_bytes);
}

void reclaim_space(State& s) {
  if (s.is_reclaiming || !s.has_deleted || !s.disk_free) return;
  if (*s.disk_free >= 2 * s.config.disk_reserve_bytes) return;
  if (!is_below_reserve(s) && s.now.steady - s.reclaimed_at < kReclaimPause) return;
  s.has_deleted = false;
  s.is_reclaiming = true;
  s.effects.emplace_back(ReclaimSpace{});
}

void prune_now_and_then(State& s) {
  if (s.now.steady - s.pruned_at >= kPrunePeriod) s.prune_due = true;
}

void prune(State& s) {
  if (!s.prune_due) return;
  s.prune_due = false;
  s.pruned_at = s.now.steady;
  Pruned pruned;
  pruned.spared = latest_of_each_source(s);
  forget_above(s, s.done, s.config.keep_finished_jobs, pruned);
  forget_above(s, s.failed, s.config.keep_failed_jobs, pruned);
  forget_above(s, s.superseded, s.config.keep_finished_jobs, pruned);
  drop_feature_maps(s, pruned);
  if (pruned.records.empty() && pruned.feature_maps.empty()) return;
  // Again and again: on a full disk it is what makes room. Should it be lost in a crash, the next
  // start prunes again.
  s.persist_until_done([&s, pruned = std::move(pruned)] { return batch_of(s, pruned); }, [] {});
}

}  // namespace hyps::hub
