#include "services/hub/api/job_answers.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <nlohmann/json.hpp>

#include "common/base/json.hpp"
#include "common/base/json_text.hpp"
#include "services/hub/jobs/results.hpp"
#include "services/hub/storage/job_json.hpp"

namespace hyps::hub {

using nlohmann::json;

json jobs_json(const State& s, const Question& question) {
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
  const bool wants_waiting = state.empty() || state == to_string(JobState::waiting);
  for (const auto& [name, record] : s.models) {  // thousands, maybe
    if (wants_waiting && (model.empty() || name.text == model)) add_newest(s.jobs.waiting(name));
  }
  for (const auto& [id, job] : s.finished) add(job.summary);
  const auto newest_first = [](const JobSummary* a, const JobSummary* b) {
    return a->sequence > b->sequence;
  };
  std::sort(found.begin(), found.end(), newest_first);
  if (found.size() > limit) found.resize(limit);
  json list = json::array();
  for (const JobSummary* job : found) list.push_back(to_json(*job));
  return {{"jobs", list}};
}

std::string job_text(const JobRecord& job, bool input_kept,
                     const std::vector<std::string>& waits_for) {
  json out = to_json(job.summary);
  json timeline = json::array();
  for (const auto& event : job.timeline)
    timeline.push_back(parse_json(to_line(job.summary, event)));
  out["timeline"] = std::move(timeline);
  out["input_kept"] = input_kept;
  out["waits_for"] = waits_for;
  // The result may have megabytes, so it is copied without being parsed.
  const bool has_result = is_finished(job.summary.state) && is_json_object(job.answer);
  return fmt::format(R"({{"answer":{},{})", has_result ? std::string_view(job.answer) : "null",
                     dump(out).substr(1));
}

json hour_json(const State& s) {
  json minutes = json::array();
  for (const auto& [age, counted] : s.finished.last_hour(s.now.steady)) {
    minutes.push_back({{"minutes_ago", age},
                       {"done", counted.done},
                       {"failed", counted.failed},
                       {"mean_ms", counted.done == 0 ? 0 : counted.latency_ms / counted.done},
                       {"longest_ms", counted.longest_ms}});
  }
  return {{"minutes", minutes}};
}

}  // namespace hyps::hub
