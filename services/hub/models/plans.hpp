// Plans and routes, which managers make.
#pragma once

#include "services/hub/state/state.hpp"

namespace hyps::hub {

// Jobs that have begun with another plan but have nothing of it yet wait for this one.
void unbind_untouched_jobs(State& s, const ModelName& model, const PlanId& plan);

void on_set_plan(State& s, const Peer& manager, const protocol::SetPlan& set);
void on_set_routes(State& s, const Peer& manager, const protocol::SetRoutes& set);
void on_model_failed(State& s, const Peer& manager, const protocol::ModelFailed& failed);

}  // namespace hyps::hub
