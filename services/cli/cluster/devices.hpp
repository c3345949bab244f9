// The cluster's workers, as the planner sees them.
#pragma once

#include <string>
#include <vector>

#include "common/base/result.hpp"
#include "common/plan/planning/planning.hpp"
#include "services/cli/cluster/client_connection.hpp"

namespace hyps::cli {

// Those online that may be given something: not drained, not in quarantine; as fast as they were
// with the model of that name, if they computed one. Errors: overloaded, if there is none.
Result<std::vector<planning::Device>> workers_there(Client& client, const std::string& model);

// Of those whose profiles the cluster has. Errors: invalid, if one cannot be read.
Status take_kept_profiles(Client& client, const cnn::Graph& graph,
                          std::vector<planning::Device>& devices);

// The workers as the manager sees them when it plans this model: with their profiles, the size of
// the model's recent images, and the hub's link and disk.
Result<std::vector<planning::Device>> planning_devices(Client& client, const std::string& model,
                                                       const cnn::Graph& graph);
// The same without the profiles, which need the network.
Result<std::vector<planning::Device>> planning_devices(Client& client, const std::string& model);

// Adds devices until there are `count`. They resemble the present ones in turn, each on a machine
// of its own. Errors: invalid, if there are more already.
Status add_alike(std::size_t count, std::vector<planning::Device>& devices);

// As if each device were the one of that profile (`hyps profile`).
Status take_profile(const std::string& file, const cnn::Graph& graph,
                    std::vector<planning::Device>& devices);

}  // namespace hyps::cli
