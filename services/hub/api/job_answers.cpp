#include "services/hub/api/job_answers.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "common/api/replies/story.hpp"
#include "services/hub/jobs/results.hpp"
#include "services/hub/verification/reputations.hpp"

namespace hyps::hub {

reply::Job job_reply(const State& s, const JobSummary& job) {
  reply::Job out{{job.id.text, job.model.text, public_state(job.state), job.error, job.recoveries}};
  out.set_code(job.error_code);
  out.plan = job.plan.text;
  out.revision = job.revision;
  out.input_kept = !is_finished(job.state) || s.finished.has_feature_maps(job.id);
  out.in_doubt = is_in_doubt(s, job);
  out.accepted_unix_ms = job.accepted_unix_ms;
  out.votes = job.votes;
  out.stored = job.stored;
  out.partitions = job.partitions;
  if (is_finished(job.state)) out.finished_unix_ms = job.finished_unix_ms;
  if (is_finished(job.state)) out.latency_ms = job.latency_ms;
  if (!job.is_durable) out.durability = "none";
  out.source = job.source;
  out.from_gateway = !job.is_discoverable && !job.source.empty();
  out.superseded_by = job.superseded_by.text;
  out.name = job.name;
  if (!job.best.empty()) out.best = parse_json(job.best);
  return out;
}

std::vector<reply::Job> jobs_reply(const State& s, const Question& question) {
  const std::string& model = question.name;
  const std::string& state = question.state;
  const std::size_t limit = question.most;
  std::vector<const JobSummary*> found;
  const auto add = [&](const JobSummary& job) {
    if (!state.empty() && to_string(job.state) != state) return;
    if (model.empty() || job.model.text == model) found.push_back(&job);
  };
  const auto add_newest = [&](const std::map<std::uint64_t, Job>& jobs) {
    const std::size_t most = found.size() + limit;
    for (auto job = jobs.rbegin(); job != jobs.rend() && found.size() < most; ++job) {
      const JobSummary& summary = job->second.summary();
      if (summary.is_promised && !is_internal(summary)) add(summary);
    }
  };
  add_newest(s.jobs.active());
  const auto wants = [&](JobState one) { return state.empty() || state == to_string(one); };
  for (const auto& [name, record] : s.models) {  // thousands, maybe
    if (wants(JobState::waiting) && (model.empty() || name.text == model))
      add_newest(s.jobs.waiting(name));
  }
  const bool wants_finished =
      wants(JobState::done) || wants(JobState::superseded) ||
      (wants(JobState::failed) && !s.finished.kept(JobState::failed).jobs.empty());
  for (auto job = s.finished.begin(); wants_finished && job != s.finished.end(); ++job)
    add(job->second.summary);
  const auto newest_first = [](const JobSummary* a, const JobSummary* b) {
    return a->sequence > b->sequence;
  };
  const auto last = found.begin() + static_cast<std::ptrdiff_t>(std::min(limit, found.size()));
  std::partial_sort(found.begin(), last, found.end(), newest_first);
  found.erase(last, found.end());
  std::vector<reply::Job> list;
  for (const JobSummary* job : found) list.push_back(job_reply(s, *job));
  return list;
}

std::vector<reply::Job> jobs_in_doubt(const State& s, const std::string& model) {
  std::vector<reply::Job> list;
  const auto& done = s.finished.kept(JobState::done).jobs;
  for (auto at = done.rbegin(); at != done.rend(); ++at) {
    const JobSummary& job = s.finished.at(at->second).summary;
    if ((model.empty() || job.model.text == model) && is_in_doubt(s, job))
      list.push_back(job_reply(s, job));
  }
  return list;
}

reply::Timeline late_votes(const State& s, const JobSummary& job) {
  reply::Timeline votes;
  for (const VerdictNote& note : s.ballots.verdicts()) {
    if (note.task.job != job.id || !is_finished(job.state)) continue;
    votes.push_back({.event = EventKind::vote,
                     .partition = note.task.partition.text,
                     .ms = job.latency_ms,
                     .agree = list_of(note.agree),
                     .differ = list_of(note.differ)});
  }
  return votes;
}

std::string job_text(const State& s, const JobRecord& job,
                     const std::vector<std::string>& waits_for) {
  reply::JobDetails out{job_reply(s, job.summary), {}, waits_for};
  for (const auto& event : job.timeline)
    parse_json(to_line(job.summary, event)).get_to(out.timeline.emplace_back());
  reply::Timeline events = out.timeline;
  std::ranges::move(late_votes(s, job.summary), std::back_inserter(events));
  reply::explain(out, events);
  // The result may have megabytes, so it is copied without being parsed.
  const bool has_result = is_finished(job.summary.state) && is_json_object(job.answer);
  return fmt::format(R"({{"answer":{},{})", has_result ? std::string_view(job.answer) : "null",
                     dump(out).substr(1));
}

std::string hour_text(const State& s) {
  std::vector<reply::Minute> minutes;
  for (const auto& [age, counted] : s.finished.recent().last_hour(s.now.steady)) {
    minutes.push_back({age, counted.done, counted.failed,
                       counted.done == 0 ? 0 : counted.latency_ms / counted.done,
                       counted.longest_ms});
  }
  return list_text(minutes);
}

}  // namespace hyps::hub
