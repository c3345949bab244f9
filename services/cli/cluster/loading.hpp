// Waits for the workers to load a model that has its routes.
#pragma once

#include <chrono>
#include <string>

#include "services/cli/cluster/client_connection.hpp"

namespace hyps::cli {

// Shows the progress. The model serves in any case, so if the deadline passes or loading stalls or
// fails, this only names the partitions that are missing.
void wait_until_loaded(Client& client, const std::string& model, const std::string& plan,
                       std::chrono::steady_clock::time_point deadline);

}  // namespace hyps::cli
