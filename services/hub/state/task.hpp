// Task: the part of a job between two checkpoints.
//
//       ┌──▶ chained ──┐
//     idle ──────▶ dispatched ──▶ storing ──▶ stored       Any state can return to idle.
//       └──▶ voting ───┘
//
// Each transition checks its preconditions, and throws InvariantViolation. They are in job.cpp.
#pragma once

#include <optional>
#include <span>
#include <vector>

#include "services/hub/state/attempt.hpp"
#include "services/hub/state/plan_table.hpp"
#include "services/hub/state/tensor_table.hpp"

namespace hyps::hub {

class Job;

class Task {
 public:
  enum class State {
    idle,        // It waits for its inputs or a worker.
    chained,     // It waits too, but a worker computes it from its own outputs meanwhile.
    voting,      // Its replicas have it, and there is no verdict yet. The ballot has the attempts.
    dispatched,  // It has one attempt, or two if the first is late.
    storing,     // The outputs of its only attempt are being written.
    stored,
  };

  // The task is stored if its outputs are, and idle otherwise.
  Task(Job& job, std::size_t index);

  [[nodiscard]] const Job& job() const { return *job_; }
  Job& job() { return *job_; }
  [[nodiscard]] const PlanState& plan() const { return *plan_; }
  [[nodiscard]] std::size_t index() const { return index_; }  // In the plan's partitions.
  [[nodiscard]] const protocol::TaskKey& key() const { return key_; }
  // The partition as the task runs it: a tile's inputs include the overlaps that it reuses, and a
  // join's are the outputs of this job's regions, or of all possible ones until those are known.
  [[nodiscard]] const partition::Partition& partition() const;
  // The names under which it appears in a timeline.
  [[nodiscard]] std::vector<PartitionName> stages() const;
  [[nodiscard]] bool is_replicated() const { return partition().replication.votes(); }
  [[nodiscard]] const std::vector<protocol::Route>& routes() const;
  [[nodiscard]] const protocol::Route* route_to(const WorkerId& worker) const;

  [[nodiscard]] State state() const { return state_; }
  [[nodiscard]] bool is(State state) const { return state_ == state; }
  [[nodiscard]] bool is_waiting() const { return is(State::idle) || is(State::chained); }
  // False for the tasks of the job's other form, and for those beyond its number of regions.
  [[nodiscard]] bool is_needed() const;
  // Whether the running job needs this task, no worker has it, and its inputs are stored.
  [[nodiscard]] bool is_ready() const;
  [[nodiscard]] bool is_due(Milliseconds now) const { return not_before_ <= now; }
  [[nodiscard]] bool has_inputs() const;
  [[nodiscard]] bool has_outputs() const;
  [[nodiscard]] std::vector<protocol::TensorRef> inputs() const;  // REQUIRES: has_inputs().
  [[nodiscard]] std::int64_t failures() const { return failures_; }
  [[nodiscard]] std::int64_t losses() const { return losses_; }  // Workers that vanished with it.
  // A vote that ended without a quorum while a replica was missing.
  struct Tie {
    std::int64_t count = 0;
    std::int64_t votes = 0;
    Milliseconds repeat_at{0};  // Until then, the task waits for more replicas than have voted.
  };
  [[nodiscard]] const Tie& tie() const { return tie_; }
  // Whether a tile takes its neighbours' overlaps as inputs. All its attempts do the same.
  [[nodiscard]] bool reuses() const { return reuses_; }
  // The process whose outputs were taken last.
  [[nodiscard]] const std::optional<Maker>& maker() const { return maker_; }

  // The attempts that were assigned to workers. A chained attempt is not among them.
  [[nodiscard]] std::span<const Attempt> attempts() const { return attempts_; }
  // The workers of those attempts, for a loop that may end them.
  [[nodiscard]] std::vector<WorkerId> workers() const;
  [[nodiscard]] const Attempt* with(const WorkerId& worker) const;
  Attempt* with(const WorkerId& worker) {
    return const_cast<Attempt*>(std::as_const(*this).with(worker));
  }
  // The worker's attempt, if the task is dispatched and so awaits its outputs.
  Attempt* running_on(const WorkerId& worker) {
    return is(State::dispatched) ? with(worker) : nullptr;
  }
  // The attempt of a later step of an assignment. It counts only once the task's inputs are stored.
  [[nodiscard]] const Attempt* chained() const { return chained_ ? &*chained_ : nullptr; }
  Attempt* chained() { return chained_ ? &*chained_ : nullptr; }

  void become_chained(Attempt attempt);  // It replaces an earlier chained attempt.
  Attempt unchain();                     // The task becomes idle.
  void become_voting();
  Attempt& become_dispatched(Attempt attempt);
  void become_storing(Maker maker);
  void become_stored();
  // The task becomes idle, unless another attempt is still running.
  void requeue();
  // Discards all progress, but keeps the counts of failures and losses.
  void reset();

  void set_reuse(bool reuses);
  void end_attempt(const WorkerId& worker) {  // REQUIRES: `worker` is not part of the attempt.
    std::erase_if(attempts_, [&](const Attempt& attempt) { return attempt.worker == worker; });
  }
  void end_attempts() { attempts_.clear(); }
  void count_failure() { ++failures_; }
  void count_loss() { ++losses_; }
  void count_tie(std::int64_t votes, Milliseconds repeat_at) {
    tie_ = {tie_.count + 1, votes, repeat_at};
  }
  void postpone(Milliseconds until) { not_before_ = until; }
  void restart_timeouts(Milliseconds now) {
    for (Attempt& attempt : attempts_) attempt.given = attempt.done_at = now;
  }
  // Whether the replicas check a trusted worker's result. `draw` decides that once.
  template <typename Draw>
  bool is_checked(Draw draw) {
    return is_checked_ ? *is_checked_ : is_checked_.emplace(draw());
  }

  void check_invariants() const;

 private:
  [[nodiscard]] bool has_form_of_job() const;  // Either both are fused, or neither is.
  void require(bool holds, const char* violation) const;
  void set_state(State state);

  Job* job_;
  const PlanState* plan_;
  std::size_t index_;
  protocol::TaskKey key_;
  State state_ = State::idle;
  bool reuses_ = false;
  std::vector<Attempt> attempts_;
  std::optional<Attempt> chained_;
  std::optional<Maker> maker_;
  std::optional<bool> is_checked_;
  Milliseconds not_before_{0};
  std::int64_t failures_ = 0;
  std::int64_t losses_ = 0;
  Tie tie_;
};

}  // namespace hyps::hub
