#include "services/hub/jobs/frame_order.hpp"

#include <algorithm>

#include "services/hub/jobs/jobs.hpp"
#include "services/hub/scheduler/estimates.hpp"

namespace hyps::hub {
namespace {

constexpr double kOverdueFactor = 2;
constexpr Milliseconds kMinOverdue{200};
// Whatever delays an older frame, a result waits at most this multiple of its own latency.
constexpr int kMaxHoldFactor = 8;
constexpr Milliseconds kMinHold{1000};

// Returns whether any worker is overdue with the frame.
bool mark_overdue_workers(State& s, Job& frame) {
  const PlanState& plan = *frame.plan;
  bool found = false;
  for (std::size_t i = 0; i < frame.tasks.size(); ++i) {
    for (const Attempt& attempt : frame.tasks[i].attempts()) {
      if (!is_overdue(s, plan, i, attempt, kOverdueFactor, kMinOverdue)) continue;
      s.workers.mark_straggler(attempt.worker, key_of(frame, plan.plan.partitions[i]));
      found = true;
    }
  }
  return found;
}

// Returns whether `result` still has to wait for `older`.
bool await_or_supersede(State& s, const Job& result, Job& older) {
  if (older.summary.state == JobState::closing) {
    return result.summary.state == JobState::closing && older.summary.error.empty();
  }
  if (older.held_result) return true;
  if (older.summary.state == JobState::running && older.summary.recoveries == 0 &&
      !mark_overdue_workers(s, older) && s.now.steady < result.held_result->deadline) {
    return true;
  }
  supersede(s, older, result.summary.id);
  return false;
}

}  // namespace

void commit_in_order(State& s, Job& job, std::function<void()> commit) {
  if (!job.summary.keeps_newest) return commit();
  const Milliseconds hold = std::max(kMinHold, (s.now.steady - job.accepted_at) * kMaxHoldFactor);
  job.held_result = {s.now.steady + hold, std::move(commit)};
}

void supersede_overtaken_frames(State& s) {
  std::map<Line, const JobSummary*> newest;
  for (const auto& [ended, id] : s.finished.kept(JobState::done).jobs) {
    const JobSummary& job = s.finished.at(id).summary;
    if (job.keeps_newest) newest[line_of(job)] = &job;
  }
  for (Job* job : s.jobs.all()) {
    const JobSummary& frame = job->summary;
    const JobSummary* result = newest[line_of(frame)];
    if (frame.keeps_newest && frame.state != JobState::closing && result != nullptr &&
        result->sequence > frame.sequence) {
      supersede(s, *job, result->id);
    }
  }
}

void release_held_results(State& s) {
  const auto is_held = [](const auto& job) { return job.second.held_result.has_value(); };
  if (std::ranges::none_of(s.jobs.active(), is_held)) return;
  std::map<Line, std::map<std::uint64_t, Job*>> cameras;
  for (auto& [place, job] : s.jobs.active()) {
    if (job.summary.keeps_newest) cameras[line_of(job.summary)][job.summary.sequence] = &job;
  }
  for (auto& [line, frames] : cameras) {
    // A change of plan can send an old frame back to the queue.
    if (const JobId* waiting = lookup(s.jobs.newest(), line)) {
      Job* job = s.jobs.find(*waiting);
      frames[job->summary.sequence] = job;
    }
    std::vector<Job*> older;
    for (const auto& [sequence, job] : frames) {
      const auto must_await = [&, result = job](Job* frame) {
        return await_or_supersede(s, *result, *frame);
      };
      const bool is_released = job->held_result && std::ranges::none_of(older, must_await);
      // Releasing a closing job publishes and erases it.
      if (!is_released || job->summary.state != JobState::closing) older.push_back(job);
      if (is_released) std::exchange(job->held_result, std::nullopt)->commit();
    }
  }
}

}  // namespace hyps::hub
