// What `hyps deploy` checks for --precision.
#pragma once

#include "services/cli/cluster/client_connection.hpp"
#include "services/cli/models/model_files.hpp"

namespace hyps::cli {

// Why this option is refused together with replicas and spot checks.
Error cannot_be_verified(const std::string& option);
Status check_inexact_plan(const partition::Plan& plan, const CutOptions& cut,
                          const std::string& precision);

// Checks that the hub knows fp16. If `compares`, it also runs a test image on a worker that has
// fp16, and compares the results of the last convolutions with those in fp32.
Status check_fp16_on_cluster(Client& client, const Model& model, bool compares);

// Prints advice if a worker has fp16 and the model has convolutions that would use it.
void suggest_fp16(Client& client, const Model& model);

}  // namespace hyps::cli
