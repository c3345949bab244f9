#include "services/hub/scheduler/estimates.hpp"

#include "common/planning/estimator.hpp"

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

double compute_ms(const State& s, const PlanState& plan, std::size_t index, const Worker& worker) {
  return plan.costs.compute_ms(index, worker.device, s.now.steady);
}

double transfer_ms(const PlanState& plan, const Job& job, std::size_t index, const Worker& worker) {
  double bytes = 0;
  for (const auto& input : plan.plan.partitions[index].inputs) {
    if (is_producer(plan, job, input.name, worker.info.id)) continue;
    const auto stored = job.stored.find(input.name);
    bytes += stored != job.stored.end() ? static_cast<double>(stored->second.bytes)
                                        : static_cast<double>(input.bytes());
  }
  return 1000 * planning::transfer_s(worker.device, bytes);
}

bool is_overdue(const State& s, const PlanState& plan, std::size_t index, const Attempt& attempt,
                double factor, Milliseconds minimum) {
  const Milliseconds elapsed = s.silence_since(attempt.given);
  if (attempt.done || elapsed <= minimum) return false;
  const auto turnaround =
      attempt.turnaround_ms
          ? attempt.turnaround_ms
          : plan.costs.turnaround_ms(index, s.workers.at(attempt.worker).device, s.now.steady);
  return turnaround &&
         static_cast<double>(elapsed.count()) > factor * (attempt.queued_ms + *turnaround);
}

}  // namespace hyps::hub
