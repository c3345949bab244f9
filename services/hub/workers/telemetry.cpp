#include "services/hub/workers/telemetry.hpp"

#include <algorithm>
#include <cmath>

#include "services/hub/storage/keys.hpp"
#include "services/hub/storage/records.hpp"
#include "services/hub/tuning.hpp"

namespace hyps::hub {
namespace {

// While a split model streams, transfers wait for each other in the hub.
bool is_hub_contended(const State& s) {
  return std::ranges::any_of(s.plans, [&](const auto& entry) {
    return entry.second.policy.shape == planning::Policy::Shape::split &&
           s.models.usage(entry.second.model).demand.is_streaming();
  });
}

bool are_similar(std::uint64_t a, std::uint64_t b) {
  return static_cast<double>(std::min(a, b)) >
         static_cast<double>(std::max(a, b)) * tuning::kSimilarLinkRates;
}

// A relayed feature map arrives no faster than its sender's link delivers it.
bool matches_other_uplink(const State& s, const Worker& worker, std::uint64_t rate) {
  return std::ranges::any_of(s.workers, [&](const auto& entry) {
    const Worker& other = entry.second;
    return &other != &worker && other.condition && are_similar(other.condition->sending_rate, rate);
  });
}

// The new estimate for one direction of a link (README.md, "Links"). Unknown rates are 0.
std::uint64_t estimate_rate(const State& s, std::uint64_t measured, std::uint64_t peak,
                            std::uint64_t previous, std::uint64_t other_way) {
  if (measured == 0) return previous;
  // A transfer that waits for the hub arrives in bursts, whereas a slow link never exceeds its
  // rate.
  if (!is_hub_contended(s) || are_similar(measured, peak)) return measured;
  const std::uint64_t assumed =
      std::max(previous > 0 ? previous : other_way, peak / tuning::kPeakOverLinkRate);
  // The link is at least as fast as measured, which is news if the planner would assume less.
  const bool is_fast = static_cast<double>(measured) > planning::Link().bytes_per_second;
  return assumed > 0 || is_fast ? std::max(measured, assumed) : 0;
}

void update_condition(State& s, const Worker& worker, const protocol::Condition& after) {
  if (worker.condition == after || !abilities_of(worker).is_predictable) return;
  protocol::Condition before = worker.condition.value_or(protocol::Condition());
  before.slowdown = after.slowdown;
  if (before != after) s.io.put(condition_key(worker.info.id), encode_condition(after));
  s.workers.set_condition(worker.info.id, after);
  s.due.snapshot = true;
}

}  // namespace

void on_condition(State& s, const WorkerId& id, const protocol::Condition& report) {
  const Worker* worker = s.workers.find(id);
  const auto is_amount = [](double value) { return std::isfinite(value) && value >= 0; };
  if (worker == nullptr || !is_amount(report.round_trip_s) || !is_amount(report.slowdown)) return;
  protocol::Condition link = worker->condition.value_or(protocol::Condition());
  link.arriving_rate = matches_other_uplink(s, *worker, report.arriving_rate)
                           ? 0
                           : estimate_rate(s, report.arriving_rate, worker->arriving_rate,
                                           link.arriving_rate, link.sending_rate);
  if (report.round_trip_s > 0) link.round_trip_s = report.round_trip_s;
  link.slowdown = std::max(1.0, report.slowdown);
  update_condition(s, *worker, link);
}

void note_stream(State& s, const WorkerId& id, const bus::Arrival& arrival) {
  const Worker* worker = s.workers.find(id);
  if (worker == nullptr) return;
  s.workers.sending(id).came(arrival);
  if (worker->sending.bytes_per_second() == 0) return;
  protocol::Condition link = worker->condition.value_or(protocol::Condition());
  link.sending_rate = estimate_rate(s, worker->sending.bytes_per_second(), /*peak=*/0,
                                    link.sending_rate, link.arriving_rate);
  update_condition(s, *worker, link);
}

void note_run(WorkerRegistry& workers, PlanTable& plans, Due& due, const Task& task,
              const Worker& worker, double seconds, Milliseconds now) {
  // The planner accounts for shared cores itself, so they must not lower a speed as well.
  if (!abilities_of(worker).is_predictable || workers.spare_cores(worker) < 0) return;
  const PlanState& plan = task.plan();
  if (workers.speed(worker.info.id, plan.model).add(worker.device, task.partition(), seconds, now))
    due.snapshot = true;
  if (plan.policy.times_steps && !task.job().is_frame())
    plans.timer(plan.id, task.index(), worker.info.id)
        .add(worker.device, task.partition(), seconds);
}

std::map<ModelName, double> model_gflops_of(const Worker& worker) {
  std::map<ModelName, double> paces;
  for (const auto& [model, speed] : worker.model_speeds) {
    const double gflops = speed.fraction() * worker.device.gflops;
    if (gflops > 0) paces[model] = gflops;
  }
  return paces;
}

protocol::ObservedCosts observed_costs(const WorkerRegistry& workers, const PlanState& plan) {
  protocol::ObservedCosts costs{plan.plan.model_digest.high, {}, {}};
  for (const auto& [key, timer] : plan.timers) {
    const Worker* worker = workers.find(key.second);
    if (worker == nullptr) continue;
    if (const auto step = timer.median(worker->device, plan.plan.partitions[key.first]))
      costs.steps.push_back(*step);
  }
  // A transfer without compression shows only that its link was fast.
  std::map<std::string, double> ratios;
  for (const auto& [key, traffic] : plan.traffic) {
    if (traffic.wire_bytes >= traffic.bytes) continue;
    ratios[std::get<std::string>(key)] =
        static_cast<double>(traffic.wire_bytes) / static_cast<double>(traffic.bytes);
  }
  for (const auto& [tensor, ratio] : ratios) costs.maps.push_back({tensor, ratio});
  return costs;
}

}  // namespace hyps::hub
