// Who computed what when, as a job's timeline tells it.
#pragma once

#include <vector>

#include "common/api/replies/replies.hpp"
#include "common/plan/planning/planning.hpp"

namespace hyps::cli {

// Of partitions that are stored, in the plan's order. The timeline says when a partition was given
// out and when its result was stored, and how long it was computed, but not when: that is drawn
// where the sizes of what came and went suggest.
std::vector<planning::Slot> measured_slots(const reply::Timeline& timeline,
                                           const partition::Plan& plan);

}  // namespace hyps::cli
