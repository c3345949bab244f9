#include "services/hub/workers/telemetry.hpp"

#include <algorithm>
#include <cmath>

#include "services/hub/storage/keys.hpp"
#include "services/hub/storage/records.hpp"

namespace hyps::hub {
namespace {

// Transfers then wait for each other in the hub, so a slow one says nothing about its link.
bool streams_feature_maps(const State& s) {
  return std::any_of(s.plans.begin(), s.plans.end(), [&](const auto& entry) {
    const PlanState& plan = entry.second;
    return !plan.is_uncut() && !plan.has_regions() &&
           s.models.usage(plan.model).demand.is_streaming();
  });
}

// A rate or round-trip time of 0 is unknown, and keeps its previous value.
void merge_condition(State& s, const Worker& worker, const protocol::Condition& news) {
  if (!abilities_of(worker).is_predictable) return;
  const protocol::Condition before = worker.condition.value_or(protocol::Condition());
  protocol::Condition after = before;
  if (news.sending_rate > 0) after.sending_rate = news.sending_rate;
  if (news.arriving_rate > 0) after.arriving_rate = news.arriving_rate;
  if (news.round_trip_s > 0) after.round_trip_s = news.round_trip_s;
  if (streams_feature_maps(s)) {
    after.sending_rate = std::max(after.sending_rate, before.sending_rate);
    after.arriving_rate = std::max(after.arriving_rate, before.arriving_rate);
  }
  const bool has_new_link = after != before;
  after.slowdown = news.slowdown;
  if (worker.condition == after) return;
  s.workers.set_condition(worker.info.id, after);
  s.due.snapshot = true;
  if (has_new_link) s.io.put(condition_key(worker.info.id), encode_condition(after));
}

}  // namespace

void on_condition(State& s, const WorkerId& id, const protocol::Condition& report) {
  const Worker* worker = s.workers.find(id);
  const auto is_amount = [](double value) { return std::isfinite(value) && value >= 0; };
  if (worker == nullptr || !is_amount(report.round_trip_s) || !is_amount(report.slowdown)) return;
  merge_condition(s, *worker,
                  {0, report.arriving_rate, report.round_trip_s, std::max(1.0, report.slowdown)});
}

void note_stream(State& s, const WorkerId& id, const bus::Arrival& arrival) {
  const Worker* worker = s.workers.find(id);
  if (worker == nullptr) return;
  s.workers.sending(id).came(arrival);
  const std::uint64_t rate = worker->sending.bytes_per_second();
  if (rate > 0) merge_condition(s, *worker, {rate, 0, 0, worker->device.slowdown});
}

void note_run(WorkerRegistry& workers, Due& due, const WorkerId& id, const ModelName& model,
              const partition::Partition& partition, double compute_ms, Milliseconds now) {
  const Worker* worker = workers.find(id);
  if (worker == nullptr || !abilities_of(*worker).is_predictable) return;
  planning::ModelSpeed& speed = workers.speed(id, model);
  // The planner accounts for shared cores itself, so they must not lower this speed as well.
  if (!speed.wants_run(partition, compute_ms, now) || workers.spare_cores(*worker) < 0) return;
  if (speed.add_run(worker->device, partition, compute_ms)) due.snapshot = true;
}

void note_step(const WorkerRegistry& workers, PlanTable& plans, const Task& task,
               const Worker& worker, double compute_s) {
  const PlanState& plan = task.plan();
  const bool is_single = plan.plan.objective == partition::Objective::latency &&
                         !plan.has_regions() && !task.job().is_frame();
  if (!is_single || !abilities_of(worker).is_predictable || workers.spare_cores(worker) < 0) return;
  plans.timer(plan.id, task.index(), worker.info.id)
      .add(worker.device, task.partition(), compute_s);
}

protocol::Condition condition_of(const State& s, const Worker& worker) {
  constexpr double kClose = 0.7;
  constexpr std::uint64_t kPeakOverLink = 4;  // A momentary peak can overstate the link.
  protocol::Condition condition = worker.condition.value_or(protocol::Condition());
  for (const auto& [id, other] : s.workers) {
    const auto [low, high] = std::minmax(other.device.sending_rate, worker.device.arriving_rate);
    if (&other != &worker && low > high * kClose) condition.arriving_rate = 0;
  }
  // A link that was first measured during a stream may have seemed far too slow.
  const bool is_streaming = std::any_of(s.models.begin(), s.models.end(), [&](const auto& model) {
    return s.models.usage(model.first).demand.is_streaming();
  });
  const std::uint64_t assumed =
      condition.arriving_rate > 0 ? condition.arriving_rate : condition.sending_rate;
  if (is_streaming && assumed > 0 && assumed < worker.arriving_rate / kPeakOverLink)
    condition.arriving_rate = worker.arriving_rate / kPeakOverLink;
  return condition;
}

protocol::Conditions conditions_of(const State& s) {
  protocol::Conditions all;
  for (const auto& [id, worker] : s.workers) {
    if (worker.condition) all.workers.push_back({id, condition_of(s, worker)});
  }
  return all;
}

std::vector<protocol::ModelPace> model_paces_of(const Worker& worker) {
  std::vector<protocol::ModelPace> paces;
  for (const auto& [model, speed] : worker.model_speeds) {
    const double gflops = speed.fraction() * worker.device.gflops;
    if (gflops > 0) paces.push_back({model, worker.info.id, gflops});
  }
  return paces;
}

protocol::ModelPaces model_paces(const WorkerRegistry& workers) {
  protocol::ModelPaces all;
  for (const auto& [id, worker] : workers) {
    std::ranges::move(model_paces_of(worker), std::back_inserter(all.paces));
  }
  return all;
}

protocol::ObservedCosts observed_costs(const WorkerRegistry& workers, const PlanState& plan) {
  protocol::ObservedCosts costs{plan.model, plan.plan.model_digest.high, {}, {}};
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
