// Replicas: ends a replica's part in a ballot, and ballots that cannot or need not go on
// (verification/README.md).
#pragma once

#include "services/hub/tasks/delivery.hpp"

namespace hyps::hub {

// Whether this worker's outputs of the task are or will be wanted, so that it must not forget them.
bool is_awaited(const State& s, const WorkerId& worker, const protocol::TaskKey& key);

bool is_safe(const State& s, const WorkerId& worker);
// The votes that count, and that have the replica's digest for other bytes.
std::ptrdiff_t count_collisions(const State& s, const Ballot& ballot, const Attempt& replica);

class Replicas : Rules {
 public:
  Replicas(State& state, Lifecycle& lifecycle, Delivery& delivery)
      : Rules(state),
        jobs_(state.jobs),
        ballots_(state.ballots),
        lifecycle_(lifecycle),
        delivery_(delivery) {}

  void send_ballot(const protocol::TaskKey& key);
  // Sends the task again if the replica has not voted.
  void resend(const protocol::TaskKey& key, const WorkerId& worker);
  // The replica will not vote, or vote again. If too few are left or can join, the task is
  // requeued.
  void lose(const protocol::TaskKey& key, const WorkerId& worker, const std::string& why,
            Cause cause = Cause::lost);
  void lose_moved(const PlanState& plan);
  // The ballot gives no result, so the task is requeued.
  void abort_vote(Task& task, const std::string& why, Cause cause);
  // Releases the replicas that have voted, once there is a verdict and the outputs are stored or
  // not needed.
  void settle(const protocol::TaskKey& key);
  void end_doubts(const protocol::TaskKey& key);
  void tick();

 private:
  void dismiss(const protocol::TaskKey& key, const WorkerId& worker, const std::string& why);
  template <typename Predicate>
  void dismiss_if(const std::string& why, Predicate matches);

  JobTable& jobs_;
  BallotBox& ballots_;
  Lifecycle& lifecycle_;
  Delivery& delivery_;
};

}  // namespace hyps::hub
