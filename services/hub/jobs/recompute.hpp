// Recomputes the raw outputs that a fused task did not send to the hub.
#pragma once

#include <functional>
#include <string>

#include "services/hub/state/state.hpp"

namespace hyps::hub {

// Runs the stored image of a finished job through its model again, as an internal job without
// durability. `then` receives that job, whose feature maps stay available for further requests.
void recompute(State& s, const JobSummary& original,
               std::function<void(const Result<const Job*>&)> then);
void end_recomputation(State& s, const Job& job);

void expire_recomputations(State& s);
void drop_recomputations(State& s, const ModelName& model);

// Identifies the files of the deployment to which a plan belongs. A plan that is no longer current
// is identified by itself.
std::string deployment_of(const State& s, const PlanId& plan);

}  // namespace hyps::hub
