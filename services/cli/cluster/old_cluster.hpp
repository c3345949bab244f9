// Clusters that are upgraded machine by machine, as long as a part of them runs 0.1.0.
#pragma once

#include "services/cli/cluster/client_connection.hpp"
#include "services/cli/models/model_files.hpp"

namespace hyps::cli {

// As a model is read that nobody asked anything new of: what 0.1.0 made of its files.
Model as_of_0_1_0(Model model);

// The model's settings for its manager, without `jpeg`, which travels in the model's options.
std::string uploaded_reading(Model model);

// What nobody asked for, but a new release does by itself, is left out for a cluster of which the
// hub or a worker of the safe zone does not know it; says so.
Status ask_no_more_than_known(Client& client, Model& model);

// Whether the hub accepts DeployWithOptions. Fails if `durability` is "none" and it does not.
Result<bool> hub_takes_options(Client& client, const std::string& durability);

// Whether the hub and all the workers that it knows have the capability `large-models`.
Result<bool> cluster_takes_large_models(Client& client);

// Errors: unsupported, if the hub or all workers in the safe zone are too old for windows and
// crops.
Status check_cluster_has_regions(Client& client);

}  // namespace hyps::cli
