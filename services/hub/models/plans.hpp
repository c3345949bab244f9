// Plans and routes, which managers make.
#pragma once

#include "services/hub/tasks/attempts.hpp"

namespace hyps::hub {

void on_set_plan(State& s, Migration& migration, const Peer& manager, const protocol::SetPlan& set);
void on_set_routes(State& s, Attempts& attempts, const Peer& manager,
                   const protocol::SetRoutes& set);
void on_model_failed(State& s, Migration& migration, const Peer& manager,
                     const protocol::ModelFailed& failed);

}  // namespace hyps::hub
