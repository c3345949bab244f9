// Voting: runs the ballots of replicated tasks (README.md).
#pragma once

#include "services/hub/tasks/attempts.hpp"
#include "services/hub/verification/reputations.hpp"

namespace hyps::hub {

class Voting : Rules {
 public:
  Voting(State& state, JobStore& store, Lifecycle& lifecycle, Delivery& delivery,
         Replicas& replicas, Attempts& attempts, Reputations& reputations);

  // Whether a ready task of a replicated partition runs on this worker alone, which is trusted.
  bool skips_vote(Task& task, const protocol::Route* route);
  // Sends a ready task to its replicas, if enough are available. If there is a verdict on the same
  // inputs already, it asks the next member of the quorum for the outputs.
  void open_or_continue(Task& task);
  // Asks further replicas if the ballot lacks any, and returns whether it has.
  // REQUIRES: the task is being voted on.
  bool add_replicas(Task& task);
  void mark_late_replicas();
  // Returns false if the worker has no vote on this task.
  bool on_vote(const WorkerId& worker, const protocol::TaskDone& done);
  // Returns false, and withdraws the replica, if its output has a forged digest.
  bool is_authentic(const WorkerId& worker, const bus::Arrival& arrival);
  // The job fails only if a quorum finds the input invalid. REQUIRES: the worker is a replica.
  void on_replica_failed(const WorkerId& worker, const protocol::TaskFailure& failed);
  // Forwards a replica's output to the voter. Returns false if the voter has not asked for it.
  bool on_output(const WorkerId& worker, const bus::Arrival& arrival);
  void on_stored(const protocol::TaskKey& key);
  void on_verdict(const protocol::Verdict& verdict);
  // With `again`, a voter that is known keeps its rank.
  void on_voter_hello(const Peer& voter, bool again);
  void on_voter_offline(const Peer& voter);

  // The replica has contradicted its own vote.
  void accuse(const protocol::TaskKey& key, const WorkerId& worker, const std::string& why);

 private:
  void open_ballot(Task& task);
  void ask(Task& task, Ballot& ballot, Attempt attempt);
  void refute_collisions(const protocol::TaskKey& key, Ballot& ballot);
  void take_outputs(Task& task, Ballot& ballot, const WorkerId& worker);
  bool take_from_next_member(Task& task, Ballot& ballot);
  void on_agreed(Ballot& ballot, const protocol::Verdict& verdict);
  void on_split(Ballot& ballot, const protocol::Verdict& verdict);
  bool judge(Ballot& ballot, const protocol::Verdict& verdict);
  void record_verdict(const protocol::Verdict& verdict, bool is_first);

  Cause cause_of_split(Task& task, const Ballot& ballot);
  void defer_vote(const protocol::TaskKey& key, Attempt& replica);
  void request_values(Ballot& ballot, const protocol::Verdict& verdict);
  void send_stored_values(const protocol::TaskKey& key, const Attempt& replica);
  void send_open_ballots();

  JobTable& jobs_;
  WorkerRegistry& workers_;
  BallotBox& ballots_;
  Random& random_;
  JobStore& store_;
  Lifecycle& lifecycle_;
  Delivery& delivery_;
  Replicas& replicas_;
  Attempts& attempts_;
  Reputations& reputations_;
};

}  // namespace hyps::hub
