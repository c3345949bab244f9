// What `hyps deploy` sends of a model, and how it waits for the cluster to have it.
#pragma once

#include <filesystem>
#include <string>
#include <utility>
#include <vector>

#include "services/cli/cluster/client_connection.hpp"
#include "services/cli/models/model_files.hpp"

namespace hyps::cli {

using Files = std::vector<std::pair<std::filesystem::path, std::string>>;

// The model's own files, and its labels and preprocessing as the cluster knows them; what has to be
// written first is written into `scratch`.
Result<Files> files_of(const Model& model, const std::filesystem::path& scratch);

// Instead of seconds: no longer than it takes to know that it fits nowhere.
inline constexpr int kUntilKnown = -1;

// A sentence to append to a message if an earlier deployment of the model still serves, or else "".
std::string older_plan_note(Client& client, const std::string& name);

// The model, as the hub describes it, once it is ready and loaded. A model that waits for something
// says for what.
Result<reply::ModelDetails> wait_until_ready(Client& client, const std::string& name, int timeout_s,
                                             std::int64_t weight_bytes);

}  // namespace hyps::cli
