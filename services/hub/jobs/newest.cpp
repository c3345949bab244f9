#include "services/hub/jobs/newest.hpp"

#include <algorithm>
#include <set>

#include "services/hub/jobs/jobs.hpp"

namespace hyps::hub {

Line line_of(const JobSummary& job) { return {job.model, job.source}; }

void join_line(State& s, Job& job) {
  if (!job.summary.keeps_newest) return;
  const auto [newest, is_alone] = s.newest.try_emplace(line_of(job.summary), job.summary.id);
  if (is_alone) return;
  Job* older = s.find_job(newest->second);
  Job* newer = &job;
  if (newer->summary.sequence < older->summary.sequence) std::swap(older, newer);
  newest->second = newer->summary.id;
  supersede(s, *older, newer->summary.id);
}

void supersede(State& s, Job& job, const JobId& by) {
  job.summary.superseded_by = by;
  fail_job(s, job, "superseded by " + by.text);
}

void leave_line(State& s, const JobSummary& job) {
  const auto newest = s.newest.find(line_of(job));
  if (newest != s.newest.end() && newest->second == job.id) s.newest.erase(newest);
}

std::int64_t most_of_source(const PlanState& plan) {
  if (plan.plan.objective != partition::Objective::throughput && !plan.fused) return 1;
  std::set<WorkerId> workers;
  std::set<WorkerId> with_copies;
  for (const auto& [partition, routes] : plan.routes) {
    for (const auto& route : routes) {
      (&route == &routes.front() ? workers : with_copies).insert(route.worker);
    }
  }
  return std::max<std::int64_t>(1, std::ssize(workers) + std::ssize(with_copies));
}

}  // namespace hyps::hub
