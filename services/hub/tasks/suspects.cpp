#include "services/hub/tasks/suspects.hpp"

#include <fmt/format.h>

#include "services/hub/jobs/jobs.hpp"

namespace hyps::hub {

std::optional<Given> believed_computing(State& s, const WorkerId& worker) {
  std::optional<Given> first;
  Milliseconds first_given{0};
  const auto consider = [&](const Given& task, Milliseconds given) {
    if (first && given >= first_given) return;
    first = task;
    first_given = given;
  };
  for (auto& [sequence, job] : s.jobs.active()) {
    for (std::size_t i = 0; i < job.tasks.size(); ++i) {
      const Attempt* given = job.tasks[i].running_on(worker);
      if (given != nullptr && !given->done) consider({{&job, i}, given->as_suspect}, given->given);
    }
  }
  for (const auto& [key, ballot] : s.ballots) {
    const auto copy = ballot.copies.find(worker);
    const auto at = s.jobs.find_task(key);
    if (!at || ballot.decided || copy == ballot.copies.end()) continue;
    if (!copy->second.is_awaited()) continue;
    consider({*at, copy->second.as_suspect}, copy->second.given);
  }
  return first;
}

void suspect(State& s, const Given& given, const WorkerId& worker) {
  Job& job = *given.at.job;
  if (job.summary.state != JobState::running) return;
  const protocol::TaskKey key = given.at.key();
  if (s.suspects.contains(key) && !given.as_suspect) return;  // the worker had other tasks too
  s.suspects.blame(key, worker);
  const std::set<WorkerId>& lost = s.suspects.at(key);
  if (static_cast<std::int64_t>(lost.size()) < s.config.max_workers_lost) return;
  fail_job(s, job,
           fmt::format("{}: {} different workers were lost while running it: {}",
                       key.partition.text, lost.size(), names_of(lost)));
}

}  // namespace hyps::hub
