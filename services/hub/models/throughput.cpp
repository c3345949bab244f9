#include "services/hub/models/throughput.hpp"

#include <algorithm>
#include <cmath>

namespace hyps::hub {
namespace {

// The sums cover about this many seconds or results, whichever takes longer.
constexpr double kMeterMemory = 20;

void fade(LoadMeter& meter, double seconds) {
  const double interval_s = meter.seconds / std::max(meter.results, 1.0);
  const double factor = std::exp(-seconds / (kMeterMemory * std::max(interval_s, 1.0)));
  for (double* sum : {&meter.seconds, &meter.results, &meter.queued_s, &meter.hub_busy_s,
                      &meter.storing_s, &meter.assigned_s})
    *sum *= factor;
  for (auto& [worker, sum] : meter.computing_s) sum *= factor;
}

void add_task_times(const State& s, const PlanState& plan, double seconds, LoadMeter& meter) {
  for (const auto& [place, job] : s.jobs.active()) {
    if (job.plan() != &plan) continue;
    for (const Task& task : job.tasks()) {
      if (task.is(Task::State::storing) && !job.hold()) meter.storing_s += seconds;
      if (task.is(Task::State::dispatched) || task.is(Task::State::voting))
        meter.assigned_s += seconds;
    }
  }
}

bool holds_part_of(const PlanState& plan, const WorkerId& worker) {
  return std::ranges::any_of(plan.plan.partitions, [&](const partition::Partition& part) {
    return route_to(plan, part.name, worker) != nullptr;
  });
}

}  // namespace

void measure_throughput(State& s, bool has_backlog) {
  for (const auto& [name, model] : s.models) {
    const PlanState* plan = s.plans.find(model.plan);
    if (plan == nullptr) continue;
    LoadMeter& meter = s.plans.load(model.plan);
    const JobCounts jobs = s.jobs.count(name);
    const std::int64_t queued = jobs.waiting + s.offers[name].offers();
    const bool is_loaded = model.state == ModelState::ready && queued + jobs.running > 1;
    const bool counts = std::exchange(meter.was_loaded, is_loaded);
    if (!counts && !is_loaded) continue;
    const Milliseconds elapsed = s.now.steady - std::exchange(meter.loaded_at, s.now.steady);
    const double seconds = counts ? std::chrono::duration<double>(elapsed).count() : 0;
    fade(meter, seconds);
    const std::int64_t done = s.models.usage(name).totals.done;
    const std::int64_t results = done - std::exchange(meter.done, done);
    for (const auto& [id, worker] : s.workers) {
      const double ms = worker.busy_ms - std::exchange(meter.busy_ms[id], worker.busy_ms);
      if (counts) meter.computing_s[id] += std::max(ms, 0.0) / 1000;
    }
    if (!counts) continue;
    meter.seconds += seconds;
    meter.results += static_cast<double>(results);
    if (queued > 0) meter.queued_s += seconds;
    if (has_backlog) meter.hub_busy_s += seconds;
    add_task_times(s, *plan, seconds, meter);
  }
}

std::optional<reply::Measured> measured_throughput(const State& s, const PlanState& plan) {
  using Limit = reply::Measured::Limit;
  constexpr double kMinSeconds = 2;
  const LoadMeter& meter = plan.load;
  if (meter.seconds < kMinSeconds) return std::nullopt;
  reply::Measured measured{.images_per_s = meter.results / meter.seconds,
                           .age_ms = (s.now.steady - meter.loaded_at).count()};
  double busiest = 0;
  for (const auto& [worker, seconds] : meter.computing_s) {
    if (!holds_part_of(plan, worker)) continue;
    const double share = std::round(100 * std::min(seconds / meter.seconds, 1.0)) / 100;
    busiest = std::max(busiest, measured.busy[worker.text] = share);
  }
  if (busiest >= reply::Measured::kSaturated) {
    measured.limited_by = Limit::workers;
  } else if (2 * meter.hub_busy_s > meter.seconds) {
    measured.limited_by = Limit::hub;
  } else if (meter.storing_s > meter.assigned_s) {
    measured.limited_by = Limit::disk;
  } else {
    measured.limited_by = 2 * meter.queued_s > meter.seconds ? Limit::transfers : Limit::senders;
  }
  return measured;
}

}  // namespace hyps::hub
