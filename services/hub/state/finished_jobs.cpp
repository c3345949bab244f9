#include "services/hub/state/finished_jobs.hpp"

#include <algorithm>

namespace hyps::hub {

namespace {

// The memory of the parts of a record that have no small bound.
std::int64_t bytes_of(const JobRecord& job) {
  std::size_t bytes = job.answer.size() + job.summary.best.size();
  for (const TimelineEvent& event : job.timeline) bytes += sizeof event + event.detail.size();
  return static_cast<std::int64_t>(bytes);
}

}  // namespace

void FinishedJobs::add(Finished job, bool is_announced, Milliseconds now) {
  const Kept::Place place{job.summary.ended, job.summary.id};
  Kept& kept = kept_.at(slot_of(job.summary.state));
  kept.jobs.insert(place);
  recent_.add(job.summary, job.since, now);
  if (job.has_feature_maps) {
    kept.with_feature_maps.insert(place);
    bytes_ += job.feature_map_bytes;
    if (!job.summary.is_durable) volatile_bytes_ += job.feature_map_bytes;
  }
  if (job.summary.is_durable) {
    job.timeline = std::vector<TimelineEvent>();
  } else {
    job.answer.shrink_to_fit();
    job.timeline.shrink_to_fit();
    volatile_jobs_.insert(place);
    volatile_record_bytes_ += bytes_of(job);
  }
  if (job.summary.outbox_number != 0) entries_.insert(job.summary.outbox_number);
  if (!is_announced) unannounced_.insert(place.second);
  rows_.insert_or_assign(place.second, std::move(job));
}

bool FinishedJobs::drop_feature_maps(const JobId& id) {
  Finished& job = rows_.at(id);
  if (!std::exchange(job.has_feature_maps, false)) return false;
  bytes_ -= job.feature_map_bytes;
  if (!job.summary.is_durable) volatile_bytes_ -= job.feature_map_bytes;
  kept_.at(slot_of(job.summary.state)).with_feature_maps.erase({job.summary.ended, id});
  return true;
}

void FinishedJobs::remove(const JobId& id) {
  const auto node = rows_.extract(id);
  const JobSummary& job = node.mapped().summary;
  kept_.at(slot_of(job.state)).jobs.erase({job.ended, job.id});
  entries_.erase(job.outbox_number);
  note_orphaned_entry(job.outbox_number);
  if (job.is_durable) return;
  volatile_jobs_.erase({job.ended, job.id});
  volatile_record_bytes_ -= bytes_of(node.mapped());
}

void FinishedJobs::begin_message(const JobId& id) {
  if (Finished* job = lookup(rows_, id)) ++job->under_way;
}

void FinishedJobs::end_message(const JobId& id, bool is_sent) {
  Finished* job = lookup(rows_, id);
  if (job == nullptr) return;
  job->under_way = std::max(0, job->under_way - 1);
  if (!is_sent) job->published = false;
}

std::vector<JobId> FinishedJobs::take_announced() {
  std::vector<JobId> announced;
  std::erase_if(unannounced_, [&](const JobId& id) {
    Finished& job = rows_.at(id);
    if (job.under_way > 0) return false;
    job.askers.clear();
    job.marks.reset();
    if (job.summary.is_durable) std::string().swap(job.answer);  // Assigning keeps the buffer.
    announced.push_back(id);
    return true;
  });
  return announced;
}

}  // namespace hyps::hub
