// SecondTries: moves a job to other workers if one has rejected it for a reason that may be its own
// (README.md, "Second tries").
#pragma once

#include "services/hub/tasks/attempts.hpp"

namespace hyps::hub {

// How the job fails if this worker's rejection of the task is the last word.
Failure final_failure(const State& s, const WorkerId& worker, const protocol::TaskFailure& failure);

class SecondTries : Rules {
 public:
  SecondTries(State& state, Lifecycle& lifecycle, Migration& migration, Attempts& attempts)
      : Rules(state),
        jobs_(state.jobs),
        lifecycle_(lifecycle),
        migration_(migration),
        attempts_(attempts) {}

  // REQUIRES: the worker runs the task alone, and the failure is permanent. `task` may be
  // destroyed.
  void on_rejected(Task& task, const WorkerId& worker, const protocol::TaskFailure& failure);
  void tick();

 private:
  bool avoid_makers(Task& last, const WorkerId& worker);
  void follow_detour(Job& job);

  JobTable& jobs_;
  Lifecycle& lifecycle_;
  Migration& migration_;
  Attempts& attempts_;
};

}  // namespace hyps::hub
