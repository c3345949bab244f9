// Profiles of workers' devices (`hyps profile`): kept as they came, for whoever plans.
#pragma once

#include "services/hub/api/queries.hpp"
#include "services/hub/state/io.hpp"

namespace hyps::hub {

void on_keep_profile(Io& io, const Peer& peer, const protocol::KeepProfile& keep);
// "profile" of a worker, or the "samples" it was made of. Error: not_found.
void answer_of_profile(Io& io, const Question& question, const Replier& reply);

}  // namespace hyps::hub
