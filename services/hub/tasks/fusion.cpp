#include "services/hub/tasks/fusion.hpp"

#include <algorithm>

#include "services/hub/jobs/jobs.hpp"
#include "services/hub/tasks/objections.hpp"

namespace hyps::hub {

bool should_fuse(State& s, const PlanState& plan, const Job& job) {
  if (!plan.fused || job.summary.keeps_outputs) return false;
  const auto& fused = plan.plan.partitions[*plan.fused];
  const auto& network = plan.plan.partitions[1];
  const auto routes = plan.routes.find(network.name);
  if (routes == plan.routes.end()) return false;
  // Fusion idles the workers that cannot take part, such as those of an earlier release.
  int capable = 0;
  int others = 0;
  for (const protocol::Route& route : routes->second) {
    if (objection_to_partition(s, plan, network, route.worker, As::alone) != Objection::none) {
      continue;
    }
    const bool can_fuse = route_to(plan, fused.name, route.worker) != nullptr &&
                          may_run(s.workers.at(route.worker), fused);
    ++(can_fuse ? capable : others);
  }
  return capable > others;
}

void choose_fusion(State& s, const PlanState& plan, Job& job) {
  const auto is_idle = [](const Task& task) { return task.state == Task::State::idle; };
  if (plan.fused && std::ranges::all_of(job.tasks, is_idle)) {
    job.is_fused = should_fuse(s, plan, job);
  }
}

bool is_ready(const PlanState& plan, const Job& job, std::size_t index) {
  return job.tasks[index].state == Task::State::idle && job.is_fused == (index == plan.fused) &&
         inputs_stored(job, plan.plan.partitions[index]);
}

}  // namespace hyps::hub
