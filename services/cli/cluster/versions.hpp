// A model's versions: their list, and the return to the previous one.
#pragma once

#include "services/cli/cluster/client_connection.hpp"

namespace hyps::cli {

// One paragraph for each deployment, with its time, source, commit and options.
std::string versions_text(const reply::ModelDetails& model);

// Returns once the previous version serves. If an update has not begun to serve, it cancels that.
Status roll_back(Client& client, const std::string& name, int timeout_s);

}  // namespace hyps::cli
