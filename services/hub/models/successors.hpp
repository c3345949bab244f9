// Successors: what is deployed over a model that has a plan, or a better plan for the same. The
// model answers until the workers of its successor have loaded it. Of one that cannot be planned
// only the problem is kept, until the next deployment.
#pragma once

#include <optional>
#include <vector>

#include "services/hub/jobs/migration.hpp"

namespace hyps::hub {

store::Batch batch_of(Place place, const protocol::ModelRecord& record);

Place place_of_next(const State& s, const ModelName& name);
// Of what a manager has planned these files for: a model without a plan, or whose plan is to be
// made again.
std::optional<Place> place_planned(const State& s, const ModelName& name,
                                   const std::vector<protocol::FileRef>& files, const PlanId& plan);
bool is_same_revision(const protocol::ModelRecord& a, const protocol::ModelRecord& b);
// Not of a better plan, which nobody has asked for.
const protocol::ModelRecord& last_deployed(const State& s, const protocol::ModelRecord& model);
// It waits for other workers than those that are there.
bool fits_nowhere(const protocol::ModelRecord& model);

// Those that are ready are the models from now on. On tick.
void promote_successors(State& s, Migration& migration);

}  // namespace hyps::hub
