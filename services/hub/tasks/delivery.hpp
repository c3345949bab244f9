// The one place that decides how a task's inputs reach its worker (README.md, "Moving feature
// maps").
#pragma once

#include "services/hub/state/state.hpp"

namespace hyps::hub {

enum class Inputs {
  missing,  // Those that were not relayed to the worker, and that it does not hold already.
  all,
  none,  // The worker has computed the task, and is asked for its outputs.
};
// Sends the attempt's request (Run) and inputs. A worker ignores what it has already.
void send_request(State& s, const TaskPlace& at, Attempt& attempt, Inputs inputs,
                  bool digests_only = false);

// The worker does not have an input that it was expected to hold.
void on_lacking(State& s, const WorkerId& worker, const protocol::Lacking& lacking);
// Notes for the timeline when a large input has left.
void on_input_sent(State& s, const InputSent& input);

}  // namespace hyps::hub
