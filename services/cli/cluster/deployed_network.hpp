// Fetches a deployed model's network from the hub, so that it can be planned without its files.
#pragma once

#include "services/cli/cluster/client_connection.hpp"
#include "services/cli/models/cut_options.hpp"

namespace hyps::cli {

// The model lacks its labels and the settings of its results. Its files lie in `folder`.
Result<Model> fetch_network(Client& client, const reply::ModelDetails& deployed,
                            const std::filesystem::path& folder);

// Adds the deployment's replicas and, unless the options ask for others, its objective and cuts.
Status plan_as_deployed(const reply::ModelDetails& deployed, const std::filesystem::path& folder,
                        CutOptions& cut);

}  // namespace hyps::cli
