// Orders: a worker is given a task, is told what to compute, and with what; again where it may not
// have heard it.
#pragma once

#include <set>
#include <string>

#include "services/hub/tasks/recovery.hpp"

namespace hyps::hub {

// The worker has the task from now on, and the job's timeline says so, and who had it until now, if
// anybody; its order is still to be sent.
Attempt give(State& s, Job& job, std::size_t index, const protocol::Route& route,
             const WorkerId& taken_from = {});

struct Order {
  WorkerId worker;
  Epoch epoch = 0;
  bool digests_only = false;  // the outputs themselves are not wanted yet
  bool with_inputs = true;
  std::set<std::string> but_for = {};  // inputs that it has for this task
  std::set<std::string> shared = {};   // for another one
};
void send_order(State& s, const Job& job, const partition::Partition& partition,
                const Order& order);

// Sends a task that the worker was given (again). The worker ignores what it has already.
void send_task(State& s, const TaskPlace& at, const WorkerId& worker);
// The order only: a worker that has done the task sends its results again.
void ask_again(State& s, const TaskPlace& at, const WorkerId& worker);
void resend_tasks(State& s, const WorkerId& worker);
// The timeline tells when a large one had left.
void on_input_sent(State& s, const InputSent& input);

}  // namespace hyps::hub
