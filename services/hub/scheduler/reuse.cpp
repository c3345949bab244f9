#include "services/hub/scheduler/reuse.hpp"

#include <algorithm>
#include <limits>

#include "services/hub/scheduler/estimates.hpp"

namespace hyps::hub {

namespace {

// How long the task's outputs are expected to take.
double remaining_ms(const State& s, const Job& job, std::size_t index) {
  const Task& task = job.tasks[index];
  if (task.is(Task::State::storing)) return 0;
  const auto& routes = job.plan->routes_of(job.plan->plan.partitions[index].name);
  const bool is_assigned = !task.attempts().empty();
  if (is_assigned && task.attempts().front().done) return 0;
  const Worker* worker = nullptr;
  if (is_assigned || !routes.empty()) {
    worker = s.workers.find(is_assigned ? task.attempts().front().worker : routes.front().worker);
  }
  if (worker == nullptr || !worker->online) return std::numeric_limits<double>::infinity();
  return worker->credits.backlog_ms(s.now.steady) +
         (is_assigned ? 0 : compute_ms(s, *job.plan, index, *worker));
}

}  // namespace

Reuse choose_reuse(const State& s, const Job& job, std::size_t index, const Worker& worker) {
  const PlanState& plan = *job.plan;
  const partition::Partition* reusing = lookup(plan.reusing, index);
  if (reusing == nullptr) return Reuse::no;
  if (inputs_stored(job, *reusing)) return Reuse::yes;
  if (!worker.credits.queue().empty()) return Reuse::wait;  // The worker has other things to do.
  double wait_ms = 0;
  for (const cnn::Value& input : reusing->inputs) {
    if (job.stored.contains(input.name)) continue;
    wait_ms = std::max(wait_ms, remaining_ms(s, job, plan.producer.at(input.name)));
  }
  const auto saved_flops =
      static_cast<double>(plan.plan.partitions[index].cost.flops - reusing->cost.flops);
  return wait_ms < saved_flops / planning::gflops_of(worker.device) / 1e6 ? Reuse::wait : Reuse::no;
}

}  // namespace hyps::hub
