// What a worker does ahead: partitions that take nothing but what it makes itself. It is told of
// them with the order of the first one, and need not wait until its results are stored here. They
// count when they are: nothing is stored before what it is made of.
#pragma once

#include "services/hub/state/state.hpp"

namespace hyps::hub {

// Just before the order of this task.
void let_go_on(State& s, const TaskPlace& at, const WorkerId& worker);

// Whether it is a result of a task done ahead: it is kept until the task's inputs are stored.
bool take_ahead(State& s, const WorkerId& worker, const protocol::TaskDone& done);
bool take_ahead(State& s, const WorkerId& worker, const bus::Arrival& arrival);

// Whether results that came ahead wait for others of the job to be stored.
bool is_ahead(const Job& job);

// Feature maps of the job were stored: what was made of them ahead is the worker's result now.
void adopt_ahead(State& s, const JobId& job);

}  // namespace hyps::hub
