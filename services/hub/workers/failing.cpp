#include "services/hub/workers/failing.hpp"

namespace hyps::hub {
namespace {

void note_load_failure(State& s, const Worker& worker, const protocol::WorkerProblem& problem) {
  using enum protocol::ProblemCode;
  const PlanState* plan = s.plans.find(problem.plan);
  const auto is_named = [&](const protocol::AssignedPartition& assigned) {
    return assigned.plan == problem.plan && assigned.partition == problem.partition;
  };
  // A file that is damaged in the store is not the worker's fault.
  if ((problem.code != cannot_fetch && problem.code != cannot_load) || plan == nullptr ||
      std::ranges::count(worker.excused, problem) > 0 ||
      std::ranges::none_of(worker.assigned->partitions, is_named) ||
      has_loaded(worker, plan->id, problem.partition))
    return;
  s.health.add(worker.info.id, {plan->model,
                                {plan->id, problem.partition},
                                problem.partition.text + " " + problem.message,
                                worker.info.incarnation,
                                true});
}

}  // namespace

void update_failing_workers(State& s) {
  s.health.tick([&](const WorkerId& id, const HealthTable::Failure& failure) {
    const Worker* worker = s.workers.find(id);
    return worker == nullptr || worker->info.incarnation != failure.incarnation ||
           !s.models.contains(failure.model) ||
           (failure.is_of_loading &&
            has_loaded(*worker, failure.partition.first, failure.partition.second));
  });
  for (const auto& [id, worker] : s.workers) {
    if (!worker.assigned || !abilities_of(worker).holds_partitions) continue;
    for (const protocol::WorkerProblem& problem : worker.problems)
      note_load_failure(s, worker, problem);
  }
}

}  // namespace hyps::hub
