#include "services/hub/scheduler/fusion.hpp"

#include "services/hub/scheduler/objections.hpp"

namespace hyps::hub {

bool should_fuse(const State& s, const PlanState& plan, const Job& job) {
  return !job.summary.keeps_outputs && can_fuse(s, plan);
}

bool can_fuse(const State& s, const PlanState& plan) {
  if (!plan.fused) return false;
  const auto& fused = plan.plan.partitions[*plan.fused];
  const auto& network = plan.plan.partitions[1];
  // Fusion idles the workers that cannot take part, such as those of an earlier release.
  int capable = 0;
  int others = 0;
  for (const protocol::Route& route : plan.routes_of(network.name)) {
    if (objection_to_partition(s, plan, network, route.worker, As::alone) != Objection::none) {
      continue;
    }
    const bool is_capable = route_to(plan, fused.name, route.worker) != nullptr &&
                            may_run(s.workers.at(route.worker), fused);
    ++(is_capable ? capable : others);
  }
  return capable > others;
}

bool is_ready(const PlanState& plan, const Job& job, std::size_t index) {
  return job.tasks[index].is(Task::State::idle) && job.is_fused == (index == plan.fused) &&
         inputs_stored(job, plan.plan.partitions[index]);
}

}  // namespace hyps::hub
