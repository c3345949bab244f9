// Attempts: begins attempts, keeps their leases, and revokes them after a failure (README.md).
#pragma once

#include "services/hub/tasks/replicas.hpp"

namespace hyps::hub {

class Attempts : Rules {
 public:
  Attempts(State& state, JobStore& store, Lifecycle& lifecycle, Delivery& delivery,
           Replicas& replicas);

  // Takes a credit of the attempt's worker, and records the start. The caller adds the attempt to
  // its task or ballot, and sends it. `taken_from` names the worker from which the task was stolen.
  Attempt begin(Task& task, Attempt attempt, const WorkerId& taken_from = {});
  // The attempt failed through its worker's fault, so that worker ranks last for the partition.
  void fail(Task& task, const WorkerId& worker, const std::string& why);
  void revoke(Task& task, const WorkerId& worker, const std::string& why, Cause cause);
  // A CPU repeats the task of an accelerator, although nothing has failed.
  void ask_second_opinion(Task& task, const WorkerId& accelerator);
  // The task was late, slow or failed, so its partition should have a second worker for a minute.
  void request_backup(const protocol::TaskKey& task, int count = 1);
  // The task's outputs are wrong, so it is computed again with everything that depends on it.
  // REQUIRES: the job is running, and the task holds no credit.
  void redo(Task& task, const std::string& why, Cause cause);

  // Renews the leases that a heartbeat lists. Returns the tasks whose leases have expired.
  std::vector<protocol::TaskKey> renew_leases(const Worker& worker,
                                              const std::set<protocol::TaskKey>& listed);
  void resend(const protocol::TaskKey& key, const WorkerId& worker);
  void resend_all(const WorkerId& worker);
  void lose_worker(const WorkerId& worker, Loss loss, const std::string& why);
  // Blames a recently lost worker's last task, if the loss turns out to be a crash.
  void count_crash(const WorkerId& worker, Loss loss);
  // Revokes the attempts of workers that the plan's routes no longer name.
  void revoke_moved(const PlanState& plan);
  // These two decide whether a worker keeps failing at a model.
  void count_failure(const Task& task, const WorkerId& worker, const std::string& why);
  void count_success(const protocol::TaskKey& task, const WorkerId& worker) {
    health_.clear(worker, task, s_.plans);
  }
  // Repeats what newly quarantined workers have computed alone for unfinished jobs.
  void redo_work_of_quarantined();
  // Repeats what the worker has computed alone for jobs that have not finished.
  void redo_work_of(const WorkerId& worker, const std::string& why);
  void on_input_not_sent(const InputNotSent& event);
  void on_tensor_lost(const TensorLost& event);
  void restart_timeouts();  // The time without a connection does not count.
  void tick();

 private:
  struct LastTask {
    protocol::TaskKey key;
    bool was_isolated = false;
    Milliseconds lost_at{0};
  };

  void record_interrupted(Task& task, const WorkerId& next);
  template <typename Visit>
  void for_each_task(Visit visit);
  void revoke_all(Task& task, const std::string& why, Cause cause);
  void recompute(Job& job, const std::string& tensor, const std::string& why);
  void blame(Task& task, const WorkerId& worker, bool was_isolated);

  JobTable& jobs_;
  WorkerRegistry& workers_;
  BallotBox& ballots_;
  SuspectTable& suspects_;
  ScaleOut& scale_out_;
  HealthTable& health_;
  JobStore& store_;
  Lifecycle& lifecycle_;
  Delivery& delivery_;
  Replicas& replicas_;
  std::map<WorkerId, LastTask> last_tasks_;  // What recently lost workers were running.
};

}  // namespace hyps::hub
