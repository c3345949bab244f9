// Applies the ranking again to tasks that a worker already has.
#pragma once

#include "services/hub/state/state.hpp"

namespace hyps::hub {

// The task's only attempt if another worker could still take over, or else nullptr.
const Attempt* movable_attempt(const State& s, const TaskPlace& at);

// Work stealing: moves queued tasks to idle workers that would finish them clearly sooner.
void steal_waiting_tasks(State& s);
// Speculative execution: gives overdue tasks to a second worker. The first result counts.
void double_stragglers(State& s);

// Updates the worker's queue and the cost model. Called for every TaskDone.
void note_computed(State& s, const WorkerId& id, const protocol::TaskDone& done);

}  // namespace hyps::hub
