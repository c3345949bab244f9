// Models: deployed and removed by people.
#pragma once

#include "services/hub/jobs/outputs.hpp"
#include "services/hub/verification/spot_checker.hpp"

namespace hyps::hub {

// Calls `done` once the model is written, or with the reason why it is refused.
void on_deploy(State& s, const protocol::Deploy& deploy, const Io::OnStatus& done);
// Returns to the previous version or, given the revision that serves, cancels a pending update.
void on_roll_back(State& s, const ModelName& name, const std::string& revision,
                  const Io::OnStatus& done);
void on_remove(State& s, SpotChecker& spot_checker, OutputServer& outputs, const Peer& peer,
               const protocol::Remove& remove);

// Called on every tick. Deploys a model again once one of its second models has been replaced.
void follow_second_models(State& s);
// Whether the model still serves with the former version of a second model, and will not for long.
bool awaits_second_model(const State& s, const protocol::ModelRecord& model);
// Why that is not possible, or an empty string.
std::string link_problem(const State& s, const protocol::ModelRecord& model);
// Called on every tick. Tells the managers when a stream starts or ends.
void update_demands(State& s);

// Names valid and unique, all stored whole.
Status check_files(const State& s, const std::vector<protocol::FileRef>& files);

// Whether the model has a plan and workers to run it. It stays true during a failover.
bool is_available(const State& s, const protocol::ModelRecord& model);

}  // namespace hyps::hub
