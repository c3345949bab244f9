// Migration: moves running jobs to another plan, or restarts them on their own.
#pragma once

#include "services/hub/jobs/lifecycle.hpp"

namespace hyps::hub {

class Migration : Rules {
 public:
  Migration(State& state, JobStore& store, Lifecycle& lifecycle)
      : Rules(state),
        jobs_(state.jobs),
        plans_(state.plans),
        store_(store),
        lifecycle_(lifecycle) {}

  // A job without a task in progress continues with its model's new plan once that can run, and
  // keeps its checkpoints between layers. If the new plan is for another revision, the job finishes
  // on the old one, and restarts only if that has no workers.
  void tick();
  // The model has a new plan. Its jobs that have done nothing on another plan wait again.
  void requeue_untouched(const ModelName& model, const PlanId& plan);
  // The model cannot be planned, so its waiting jobs fail.
  void fail_waiting(const ModelName& model, const std::string& why);
  // Restarts a running job from its image, because a resident tensor is lost.
  void restart(Job& job, const std::string& why);

 private:
  void migrate(Job& job, const PlanState& plan, const std::function<bool(const Tensor&)>& keeps);

  JobTable& jobs_;
  PlanTable& plans_;
  JobStore& store_;
  Lifecycle& lifecycle_;
};

}  // namespace hyps::hub
