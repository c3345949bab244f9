// Sources that belong to a worker: a camera on it, say. Their pictures are computed there first;
// when it is busy, whoever is idle helps.
#pragma once

#include "services/hub/state.hpp"

namespace hyps::hub {

void on_sources(State& s, const WorkerId& id, const protocol::Sources& told);

// A picture begins: the workers of its source are to have the model's whole layers, see below.
void note_source(State& s, const JobSummary& job);

// Before each snapshot: workers whose sources have sent pictures lately, and the plans for these.
// Only of plans for latency: others say who has what for a reason.
protocol::SourceWorkers source_workers(const State& s);

}  // namespace hyps::hub
