// Crowds: tasks that wait for the workers of their partition while others have nothing to do. The
// manager is asked for one more worker of it, and for another one if that does not do.
#pragma once

#include "services/hub/state.hpp"

namespace hyps::hub {

// On tick. What has not been crowded for ten minutes needs its further workers no more.
void note_crowds(State& s);

// The task was late, slow or failed: its partition should have a second worker for a minute.
void request_backup_worker(State& s, const protocol::TaskKey& task);
// An extra worker was the best choice for the task, so it stays for another minute.
void keep_extra_workers(State& s, const protocol::TaskKey& task);

}  // namespace hyps::hub
