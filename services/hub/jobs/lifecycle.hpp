// Lifecycle: moves a job from its acceptance to its outcome (README.md).
#pragma once

#include "services/hub/jobs/results.hpp"

namespace hyps::hub {

// Jobs without durability log at debug level, so that logging causes no disk writes.
inline Log::Level log_level_of(const JobSummary& job) {
  return job.is_durable ? Log::Level::info : Log::Level::debug;
}

// Why a task must be assigned again.
enum class Cause {
  lost,     // Its worker is gone, so it is sent no message.
  moved,    // Another worker has the route now, or an input is gone.
  failed,   // It counts towards max_attempts, and the two above towards max_losses.
  excused,  // It does not count, as when the bus had no capacity for an input.
};

class Lifecycle : Rules {
 public:
  Lifecycle(State& state, JobStore& store, Publisher& publisher);

  // Adds an event to the job's timeline, and publishes it.
  void record(Job& job, TimelineEvent event);
  // The same for an event that is published later. It returns the event with its number.
  TimelineEvent note(Job& job, TimelineEvent event);
  // Counts and records that work must be repeated.
  void record_recovery(Job& job, const std::string& partition, const WorkerId& worker,
                       std::string why);

  // The job waits from now on. Of two waiting frames of one camera, the older is superseded.
  void enqueue(Job& job);
  void start(Job& job, const PlanState& plan);
  // Decides that the job has succeeded. The caller writes its last checkpoint, and then finishes
  // it.
  void succeed(Job& job, nlohmann::json report);
  // The job finishes with this error once that is written. A job that is closing keeps its outcome.
  void fail(Job& job, const Failure& failure, const JobId& superseded_by = {});
  void supersede(Job& job, const JobId& by) {
    fail(job, {FailureCode::superseded, "superseded by " + by.text}, by);
  }
  void finish(const JobId& id);
  // Destroys the job without an outcome.
  void forget(Job& job);

  // The task's attempt has ended without outputs. If that happens too often, the job fails.
  void requeue(Task& task, const WorkerId& worker, const std::string& why, Cause cause);

  // A result takes two steps: it is written, and then published. This calls `step` once all older
  // frames of the job's camera have taken it. For other jobs, it calls `step` immediately.
  void in_frame_order(Job& job, std::function<void()> step);
  // Called in each round. It supersedes older frames that are not worth waiting for.
  void release_held_results();

  // These free what a job holds on workers: credits, memory and ballots.
  void end_attempt(Task& task, const WorkerId& worker);
  void release_attempts(Task& task, const WorkerId& except = {});
  void release_replica(const protocol::TaskKey& key, Attempt& replica);
  void close_ballot(const protocol::TaskKey& key);
  void erase_ballot(const protocol::TaskKey& key);  // REQUIRES: its replicas are released.
  void release_tasks(Job& job);
  void release_kept_outputs(const Job& job);

 private:
  void close(Job& job, const Failure& failure, const JobId& superseded_by);
  void release_all(Job& job);
  void count_outcome(const JobSummary& job);
  bool must_wait(const Job& result, Job& older);

  JobTable& jobs_;
  TensorTable& tensors_;
  WorkerRegistry& workers_;
  BallotBox& ballots_;
  SuspectTable& suspects_;
  ModelCatalog& models_;
  FrameLoad& frame_load_;
  Checks& checks_;
  JobStore& store_;
  Publisher& publisher_;
};

}  // namespace hyps::hub
