// Tasks that have to be given again, and why.
#pragma once

#include <string>

#include "services/hub/state/state.hpp"

namespace hyps::hub {

// Whether this worker's result is or will be wanted: it need not forget the task.
bool is_awaited(const State& s, const WorkerId& worker, const protocol::TaskKey& key);

enum class TakeBack {
  lost,    // the worker is gone; it is told nothing
  moved,   // another worker has the route now, or the input is gone; this one shall forget it
  failed,  // it was tried and did not work: counts as an attempt
  unsent,  // the hub has no room to send it just now: nobody's fault, and not counted
};
// This worker shall not do it any more. When nobody else does, the task is idle again.
void take_back(State& s, const TaskPlace& at, const WorkerId& worker, const std::string& why,
               TakeBack how);
// What follows from that: it is told, and counted; too often fails the job. `worker` may be empty.
void come_back(State& s, const TaskPlace& at, const WorkerId& worker, const std::string& why,
               TakeBack how);

// The task was late, slow or failed: its partition should have a second worker for a minute.
void request_backup_worker(State& s, const protocol::TaskKey& task);
// The attempt failed through its worker's fault, so that worker ranks last for the partition.
void fail_attempt(State& s, const TaskPlace& at, const WorkerId& worker, const std::string& why);

// Sends the worker's unfinished tasks again.
void resend_tasks(State& s, const WorkerId& worker);
// Everything this worker was given.
void lose_tasks(State& s, const WorkerId& worker, const std::string& why);
// What was given to workers that the plan's routes do not name any more.
void take_moved_tasks(State& s, const PlanState& plan);

void on_input_not_sent(State& s, const InputNotSent& event);
void on_tensor_lost(State& s, const TensorLost& event);
// On tick: results that do not come, while there is a connection.
void expire_tasks(State& s);
// The connection is back: the time without it is nobody's fault.
void restart_timeouts(State& s);

}  // namespace hyps::hub
