// Tells workers which of their cached files are still of use (../models/README.md).
#pragma once

#include "common/cluster/protocol/worker.hpp"
#include "services/hub/state/state.hpp"

namespace hyps::hub {

// Lists the networks of all deployed models, and says which one each partition belongs to.
void name_networks(const State& s, protocol::Assign& assign);

}  // namespace hyps::hub
