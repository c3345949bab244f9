// Delivery: sends assignments, and gets their inputs to the worker (README.md).
#pragma once

#include "services/hub/jobs/migration.hpp"

namespace hyps::hub {

enum class Inputs {
  missing,  // Those that were not relayed to the worker, and that it does not have already.
  all,
  none,  // The worker has computed the task, and is asked for its outputs.
};

class Delivery : Rules {
 public:
  Delivery(State& state, Migration& migration)
      : Rules(state),
        jobs_(state.jobs),
        tensors_(state.tensors),
        plans_(state.plans),
        ballots_(state.ballots),
        migration_(migration) {}

  // Sends a new attempt to its worker, in one assignment with the tasks that should follow it
  // there.
  void assign(Task& task, Attempt& attempt, const protocol::Route& route);
  // Sends one task, possibly again. A worker ignores what it has already.
  void send(const Task& task, Attempt& attempt, Inputs inputs, bool digests_only = false,
            std::vector<protocol::TaskAssignment::Step> followers = {});
  void on_computed(const Task& task, const WorkerId& worker);
  void on_lacking(const WorkerId& worker, const protocol::Lacking& lacking);
  void on_input_sent(const InputSent& input);

  // Cut-through forwarding. A relay does not assign the task. That happens once its inputs are
  // stored, and the relayed ones are then not sent again.
  void on_stream_began(const TensorComing& event);
  void on_stream_ended(const WorkerId& sender, const bus::Arrival& arrival);
  void on_relay_ended(const RelayEnded& event);
  void forget_relays();  // The connection is gone, so no RelayEnded will follow.
  void abort_relays_from(const protocol::TaskKey& task);
  void abort_relays_to(const WorkerId& worker);
  void abort_stale_relays();

 private:
  void relay(const TensorComing& event, const Task& reader);
  std::set<std::string> take_relays(const Task& task, const Attempt& attempt);
  template <typename Predicate>
  void abort_relays_if(Predicate matches);

  JobTable& jobs_;
  TensorTable& tensors_;
  PlanTable& plans_;
  BallotBox& ballots_;
  Migration& migration_;
};

}  // namespace hyps::hub
