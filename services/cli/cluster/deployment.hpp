// What `hyps deploy` sends of a model, and how it waits for the cluster to have it.
#pragma once

#include <filesystem>
#include <string>
#include <utility>
#include <vector>

#include "common/cluster/protocol/model_spec.hpp"
#include "services/cli/cluster/client_connection.hpp"
#include "services/cli/models/model_files.hpp"

namespace hyps::cli {

using Files = std::vector<std::pair<std::filesystem::path, std::string>>;

// What is sent to the hub.
struct Deployment {
  std::string name;
  protocol::ModelSpec spec;
  Files more_files = {};  // The files of --known and --fast.
  std::string origin = {};
};
// Uploads the model with its model.json, and deploys it. It writes temporary files into `scratch`.
Status send_deployment(Client& client, const Model& model, Deployment deployment,
                       const std::filesystem::path& scratch);

// Instead of seconds: no longer than it takes to know that it fits nowhere.
inline constexpr int kUntilKnown = -1;

// A sentence to append to a message if an earlier deployment of the model still serves, or else "".
std::string older_plan_note(Client& client, const std::string& name);

// The model, as the hub describes it, once it is ready and loaded. A model that waits for something
// says for what.
Result<reply::ModelDetails> wait_until_ready(Client& client, const std::string& name, int timeout_s,
                                             std::int64_t weight_bytes);

}  // namespace hyps::cli
