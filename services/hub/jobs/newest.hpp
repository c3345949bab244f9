// Cameras. Of a source that wants its newest picture computed, one picture waits at most: the next
// one takes its place, and it is answered as superseded.
#pragma once

#include "services/hub/state.hpp"

namespace hyps::hub {

Line line_of(const JobSummary& job);
// The job waits from now on. Of two that wait the older one is superseded, and the newer one has
// the better of their places: it waits behind nobody who came after the older one.
void join_line(State& s, Job& job);
void supersede(State& s, Job& job, const JobId& by);
void leave_line(State& s, const JobSummary& job);  // nothing, if it is in none
// How many frames of a source run at a time if they are not fused: one or, in a throughput plan,
// enough to occupy its workers.
std::int64_t most_of_source(const PlanState& plan);

}  // namespace hyps::hub
