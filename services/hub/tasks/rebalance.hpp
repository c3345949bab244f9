// Applies the ranking again to tasks that a worker already has.
#pragma once

#include "services/hub/state.hpp"
#include "services/hub/tasks/recovery.hpp"

namespace hyps::hub {

// The task's only attempt if another worker could still take over, or else nullptr.
const Attempt* movable_attempt(State& s, const TaskPlace& at);

// Work stealing: moves queued tasks to idle workers that would finish them clearly sooner.
void steal_waiting_tasks(State& s);
// Speculative execution: gives overdue tasks to a second worker. The first result counts.
void double_stragglers(State& s);

// The worker ranks last until it reports this task, which it completes even if the result is no
// longer needed. The reported time tells a slow processor from a stalled link.
void mark_straggler(State& s, const WorkerId& worker, const protocol::TaskKey& task);
// Updates the worker's queue and the cost model. Called for every TaskDone.
void note_computed(State& s, const WorkerId& id, const protocol::TaskDone& done);

}  // namespace hyps::hub
