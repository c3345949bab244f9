#include "services/hub/scheduler/estimates.hpp"

#include <algorithm>

#include "common/planning/planning.hpp"

namespace hyps::hub {
namespace {

bool is_producer(const PlanState& plan, const Job& job, const std::string& tensor,
                 const WorkerId& worker) {
  const auto producer = plan.producer.find(tensor);
  if (producer == plan.producer.end() || producer->second >= job.tasks.size()) return false;
  const auto maker = job.made_by.find(producer->second);
  return maker != job.made_by.end() ? maker->second.worker == worker
                                    : job.tasks[producer->second].with(worker) != nullptr;
}

}  // namespace

CostModel::Host host_of(const Worker& worker) {
  const double reported = worker.pace ? worker.pace->gflops * worker.pace->cores : 0;
  const double gflops =
      reported > 0 ? reported : planning::kAssumedGflopsPerCore * std::max(1U, worker.info.cores);
  const double slowdown = worker.condition ? worker.condition->slowdown : 1;
  return {worker.info.id, std::clamp(gflops / slowdown, 1e-6, 1e6)};
}

double compute_ms(const State& s, const PlanState& plan, std::size_t index, const Worker& worker) {
  return plan.costs.compute_ms(index, host_of(worker), s.now.steady);
}

double transfer_ms(const PlanState& plan, const Job& job, std::size_t index, const Worker& worker) {
  const planning::Link assumed;
  const protocol::Condition link = worker.condition.value_or(protocol::Condition());
  double bytes = 0;
  for (const auto& input : plan.plan.partitions[index].inputs) {
    if (is_producer(plan, job, input.name, worker.info.id)) continue;
    const auto stored = job.stored.find(input.name);
    bytes += stored != job.stored.end() ? static_cast<double>(stored->second.bytes)
                                        : static_cast<double>(input.bytes());
  }
  const double rate =
      link.arriving_rate > 0 ? static_cast<double>(link.arriving_rate) : assumed.bytes_per_second;
  return 1000 * (assumed.latency_s + std::min(link.round_trip_s, 60.0) + bytes / rate);
}

bool is_overdue(const State& s, const PlanState& plan, std::size_t index, const Attempt& attempt,
                double factor, Milliseconds minimum) {
  const Milliseconds elapsed = s.silence_since(attempt.given);
  if (attempt.done || elapsed <= minimum) return false;
  const auto turnaround =
      attempt.turnaround_ms
          ? attempt.turnaround_ms
          : plan.costs.turnaround_ms(index, host_of(s.workers.at(attempt.worker)), s.now.steady);
  return turnaround &&
         static_cast<double>(elapsed.count()) > factor * (attempt.queued_ms + *turnaround);
}

}  // namespace hyps::hub
