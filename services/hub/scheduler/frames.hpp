// Camera frames wait in the hub, where a newer one can still replace them (README.md, "Frames").
#pragma once

#include "services/hub/state/state.hpp"

namespace hyps::hub {

// Such a job goes only to a worker that is about to be idle, and is never stolen.
inline bool is_fused_frame(const Job& job) { return job.is_frame() && job.is_fused(); }
// Its counterpart for all other tasks is choose_route().
const protocol::Route* choose_route_for_frame(const State& s, const Task& task);

// How many workers will need another frame by the time that `frame` could reach them.
// REQUIRES: the plan has a fused task.
std::int64_t count_hungry_workers(const State& s, const PlanState& plan, const Job& frame);
// The same for a frame that needs this long to reach the hub.
std::int64_t count_workers_free_in(const State& s, const PlanState& plan, double ms);
// How many frames of a source may run if they are not fused: one or, in a stream, enough to occupy
// its workers.
std::int64_t max_running_frames(const PlanState& plan);

}  // namespace hyps::hub
