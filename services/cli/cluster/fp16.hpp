// What `hyps deploy` checks for --precision.
#pragma once

#include "services/cli/cluster/client_connection.hpp"
#include "services/cli/models/cut_options.hpp"

namespace hyps::cli {

// Why this option is refused together with replicas and spot checks.
Error cannot_be_verified(const std::string& option);
Status check_inexact_plan(const partition::Plan& plan, const CutOptions& cut,
                          const std::string& precision);

// Checks that a worker with fp16 is online.
Status check_fp16_on_cluster(Client& client);
// Runs a test image there, and compares the results of the last convolutions with those in fp32.
Status compare_fp16_on_cluster(Client& client, const Model& model);

// Prints advice if a worker has fp16 and the model has convolutions that would use it.
void suggest_fp16(Client& client, const Model& model);

}  // namespace hyps::cli
