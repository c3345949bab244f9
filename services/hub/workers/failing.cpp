#include "services/hub/workers/failing.hpp"

#include <fmt/chrono.h>

#include "services/hub/tuning.hpp"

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
      has_loaded(worker, plan->id, problem.partition) ||
      s.checks.is_held(worker.info.id, {plan->id, problem.partition}))
    return;
  s.health.add(worker.info.id, {plan->model,
                                {plan->id, problem.partition},
                                problem.partition.text + " " + problem.message,
                                worker.info.incarnation,
                                HealthTable::Failure::Of::loading});
}

bool has_faulty_memory(const State& s, const Worker& worker) {
  const std::vector<Milliseconds>& times = worker.faults_at;
  return times.size() == tuning::kMaxWeightFaults &&
         std::max(times.back() - times.front(), s.now.steady - times.back()) <
             tuning::kWeightFaultMemory;
}

void avoid_faulty_memory(State& s, const Worker& worker) {
  for (const auto& [name, model] : s.models) {
    s.health.add(
        worker.info.id,
        {name,
         {},
         "its weights keep changing; check its memory, card and power supply, and restart it",
         worker.info.incarnation,
         HealthTable::Failure::Of::memory});
  }
}

}  // namespace

void on_weight_fault(State& s, Attempts& attempts, Reputations& reputations, const WorkerId& id,
                     const protocol::Heartbeat& report) {
  const protocol::WeightFault& fault = report.fault;
  const Worker* worker = s.workers.find(id);
  if (worker == nullptr || worker->info.incarnation != report.incarnation ||
      !s.workers.add_weight_fault(id, fault.number, s.now.steady))
    return;
  const PlanState* plan = s.plans.find(fault.plan);
  const bool is_known = plan != nullptr && plan->plan.find(fault.partition) != nullptr;
  const auto intact_ms_ago =
      std::min(fault.intact_ms_ago, static_cast<std::uint64_t>(s.now.unix_ms));
  const std::int64_t intact_unix_ms = s.now.unix_ms - static_cast<std::int64_t>(intact_ms_ago);
  const std::time_t intact_at = intact_unix_ms / 1000;
  reputations.doubt(id, intact_unix_ms);
  const std::string story = fmt::format(
      "{} found that a weight of {} had changed in its memory or on its disk, and loaded it again. "
      "Its "
      "results since {:%Y-%m-%d %H:%M:%S} UTC are in doubt, unless they were voted on.",
      id.text, is_known ? fault.partition.text + " of " + plan->model.text : "a partition",
      fmt::gmtime(intact_at));
  s.io.log(Log::Level::error, "worker.weights_changed", {{"worker", id.text}, {"why", story}});
  s.notices.push_back(
      {.kind = Notice::Kind::weights_changed, .job = {}, .worker = id, .what = story});
  s.due.status = true;
  attempts.redo_work_of(id, id.text + ", which computed it, found that a weight had changed");
}

void update_failing_workers(State& s) {
  s.health.tick([&](const WorkerId& id, const HealthTable::Failure& failure) {
    const Worker* worker = s.workers.find(id);
    return worker == nullptr || worker->info.incarnation != failure.incarnation ||
           !s.models.contains(failure.model) ||
           (failure.of == HealthTable::Failure::Of::memory && !has_faulty_memory(s, *worker)) ||
           (failure.of == HealthTable::Failure::Of::loading &&
            has_loaded(*worker, failure.partition.first, failure.partition.second));
  });
  for (const auto& [id, worker] : s.workers) {
    if (has_faulty_memory(s, worker)) avoid_faulty_memory(s, worker);
    if (!worker.assigned || !abilities_of(worker).holds_partitions) continue;
    for (const protocol::WorkerProblem& problem : worker.problems)
      note_load_failure(s, worker, problem);
  }
}

}  // namespace hyps::hub
