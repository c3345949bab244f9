#include "services/hub/jobs/timeline.hpp"

#include <algorithm>

#include "common/messaging/topics.hpp"
#include "services/hub/storage/job_json.hpp"
#include "services/hub/storage/keys.hpp"

namespace hyps::hub {

std::int64_t since_acceptance(const State& s, const Job& job) {
  return std::max<std::int64_t>(0, (s.now.steady - job.accepted_at).count());
}

TimelineEvent note(State& s, Job& job, TimelineEvent event) {
  event.n = job.next_event++;
  event.unix_ms = s.now.unix_ms;
  event.ms = since_acceptance(s, job);
  // When it is full the beginning stays, and the second oldest makes room.
  if (job.timeline.size() >= static_cast<std::size_t>(s.config.max_timeline_events)) {
    job.timeline.erase(job.timeline.begin() + 1);
  }
  job.timeline.push_back(event);
  return event;
}

void tell(State& s, const JobSummary& job, const TimelineEvent& event) {
  if (is_internal(job) || !job.is_promised) return;
  s.io.publish_line(bus::events_topic(job.model), to_line(job, event), job.keeps_newest);
}

bool is_outcome(const TimelineEvent& event) {
  return event.event == "answered" || event.event == "failed" || event.event == "superseded";
}

void note_and_tell(State& s, Job& job, TimelineEvent event) {
  // That a partition was begun is written with what comes of it.
  if (event.event != "started") s.jobs.mark_unsaved(job.summary.id);
  tell(s, job.summary, note(s, job, std::move(event)));
}

void save_timelines(State& s) {
  store::Batch batch;
  for (const JobId& id : s.jobs.take_unsaved()) {
    const Job* job = s.jobs.find(id);
    // One that is closing is written with its outcome.
    if (job == nullptr || job->summary.state == JobState::closing) continue;
    batch.puts.emplace_back(job_key(id), encode_job(*job));
  }
  if (!batch.puts.empty()) s.io.persist(std::move(batch));
}

}  // namespace hyps::hub
