#include "services/hub/jobs/admission.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "common/base/units.hpp"
#include "services/hub/jobs/jobs.hpp"

namespace hyps::hub {

namespace {

// A full queue still admits a source with fewer than max_waiting_jobs / kSharesPerQueue jobs.
constexpr std::int64_t kSharesPerQueue = 10;

std::int64_t count_unfinished(const State& s, const ModelName& model) {
  const JobCounts jobs = count_jobs(s)[model];
  return jobs.waiting + jobs.running;
}

std::int64_t count_unfinished(const State& s, const ModelName& model, const std::string& source) {
  const auto queue = s.queues.find(model);
  return (queue == s.queues.end() ? 0 : queue->second.size_of(source)) +
         std::count_if(s.jobs.begin(), s.jobs.end(), [&](const auto& job) {
           return job.second.summary.model == model && job.second.summary.source == source;
         });
}

// A model with a short queue may exceed the limit, so that another's backlog cannot lock it out.
bool has_volatile_space(const State& s, const ModelName& model) {
  const std::int64_t limit = s.config.max_volatile_bytes;
  return s.volatile_queued_bytes < limit ||
         (s.volatile_queued_bytes < 2 * limit &&
          2 * count_unfinished(s, model) < std::ssize(s.unfinished));
}

std::string disk_problem(const State& s) {
  return fmt::format("disk full: {} left, {} are kept in reserve", format_bytes(*s.disk_free),
                     format_bytes(s.config.disk_reserve_bytes));
}

}  // namespace

std::string queue_problem(const State& s, const ModelName& model) {
  if (std::ssize(s.unfinished) < s.config.max_waiting_jobs) return {};
  const std::int64_t jobs = count_unfinished(s, model);
  if (jobs < s.config.max_waiting_jobs) return {};
  return fmt::format("the queue is full: {} jobs wait for {}", jobs, model.text);
}

std::string refusal_reason(const State& s, const ModelName& model, const std::string& source,
                           bool is_durable) {
  if (is_durable && s.is_disk_full) return disk_problem(s);
  if (!is_durable && !has_volatile_space(s, model)) {
    return fmt::format(
        "the queue is full: images with durability none occupy {} of memory; send fewer, or raise "
        "max_volatile_bytes",
        format_bytes(s.volatile_queued_bytes));
  }
  std::string problem = queue_problem(s, model);
  if (problem.empty()) return {};
  const std::int64_t limit = s.config.max_waiting_jobs;
  const bool is_within_share = count_unfinished(s, model, source) * kSharesPerQueue < limit;
  // Clients choose the names of sources, so the shares need a common bound.
  if (is_within_share && count_unfinished(s, model) < 2 * limit) return {};
  return problem;
}

std::string overload_reason(const State& s) {
  if (s.is_disk_full) return disk_problem(s);
  std::string problem;
  for (const auto& [name, model] : s.models) {
    problem = queue_problem(s, name);
    if (problem.empty()) break;
  }
  return problem;
}

}  // namespace hyps::hub
