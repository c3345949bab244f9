#include "services/hub/workers/failing.hpp"

namespace hyps::hub {
namespace {

// In every release, a heartbeat's problem has "<plan>/<partition> cannot be fetched" or "loaded".
void note_load_failures(State& s, const Worker& worker) {
  for (const protocol::AssignedPartition& assigned : worker.assigned->partitions) {
    const std::string prefix = assigned.plan.text + "/";
    const std::size_t at = worker.problem.find(prefix + assigned.partition.text + " cannot be ");
    const PlanState* plan = s.plans.find(assigned.plan);
    if (at == std::string::npos || plan == nullptr ||
        has_loaded(worker, plan->id, assigned.partition))
      continue;
    const std::string why = worker.problem.substr(at + prefix.size());
    s.failures.add(worker.info.id, {plan->model,
                                    {plan->id, assigned.partition},
                                    why.substr(0, why.find("; ")),
                                    worker.info.incarnation,
                                    true});
  }
}

}  // namespace

void update_failing_workers(State& s) {
  s.failures.tick([&](const WorkerId& id, const FailureTable::Failure& failure) {
    const Worker* worker = s.workers.find(id);
    return worker == nullptr || worker->info.incarnation != failure.incarnation ||
           !s.models.contains(failure.model) ||
           (failure.is_of_loading &&
            has_loaded(*worker, failure.partition.first, failure.partition.second));
  });
  for (const auto& [id, worker] : s.workers) {
    // A file that is damaged in the store is not the worker's fault.
    if (worker.problem.empty() || !worker.assigned || worker.problem == worker.excused_problem ||
        !abilities_of(worker).holds_partitions) {
      continue;
    }
    note_load_failures(s, worker);
  }
}

}  // namespace hyps::hub
