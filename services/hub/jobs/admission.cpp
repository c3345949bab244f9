#include "services/hub/jobs/admission.hpp"

#include <fmt/format.h>

#include "common/base/units.hpp"

namespace hyps::hub {

namespace {

// A full queue still admits a source with fewer than max_waiting_jobs / kSharesPerQueue jobs.
constexpr std::int64_t kSharesPerQueue = 10;

// A model with a short queue may exceed the limit, so that another's backlog cannot lock it out.
bool has_volatile_space(const State& s, const ModelName& model) {
  const std::int64_t limit = s.config.max_volatile_bytes;
  return s.jobs.volatile_bytes() < limit || (s.jobs.volatile_bytes() < 2 * limit &&
                                             2 * s.jobs.count(model).total() < std::ssize(s.jobs));
}

std::string disk_problem(const State& s) {
  return fmt::format("disk full: {} left, {} are kept in reserve", format_bytes(s.disk.free()),
                     format_bytes(s.config.disk_reserve_bytes));
}

}  // namespace

std::string queue_problem(const State& s, const ModelName& model) {
  if (std::ssize(s.jobs) < s.config.max_waiting_jobs) return {};
  const std::int64_t jobs = s.jobs.count(model).total();
  if (jobs < s.config.max_waiting_jobs) return {};
  return fmt::format("the queue is full: {} jobs wait for {}", jobs, model.text);
}

std::string refusal_reason(const State& s, const ModelName& model, const std::string& source,
                           bool is_durable) {
  if (is_durable && s.disk.is_full()) return disk_problem(s);
  if (!is_durable && !has_volatile_space(s, model)) {
    return fmt::format(
        "the queue is full: images with durability none occupy {} of memory; send fewer, or raise "
        "max_volatile_bytes",
        format_bytes(s.jobs.volatile_bytes()));
  }
  std::string problem = queue_problem(s, model);
  if (problem.empty()) return {};
  const std::int64_t limit = s.config.max_waiting_jobs;
  const bool is_within_share = s.jobs.count({model, source}) * kSharesPerQueue < limit;
  // Clients choose the names of sources, so the shares need a common bound.
  if (is_within_share && s.jobs.count(model).total() < 2 * limit) return {};
  return problem;
}

std::string overload_reason(const State& s) {
  if (s.disk.is_full()) return disk_problem(s);
  std::string problem;
  for (const auto& [name, model] : s.models) {
    problem = queue_problem(s, name);
    if (problem.empty()) break;
  }
  return problem;
}

}  // namespace hyps::hub
