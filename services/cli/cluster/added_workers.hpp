// Predicts what further workers would gain.
#pragma once

#include "services/cli/cluster/client_connection.hpp"
#include "services/cli/models/cut_options.hpp"

namespace hyps::cli {

// Compares a stream on all of `cut.devices` with one on the first `present` of them. `deployed` is
// null unless the model is a deployed one.
Result<std::string> gain_text(Client& client, const Model& model, CutOptions cut,
                              std::size_t present, const reply::ModelDetails* deployed);

}  // namespace hyps::cli
