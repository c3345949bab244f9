// A plan that is tried on the running cluster.
#pragma once

#include "common/base/blob.hpp"
#include "services/cli/cluster/client_connection.hpp"
#include "services/cli/models/cut_options.hpp"

namespace hyps::cli {

// Installs the model by this plan under a name of its own, has a few pictures answered one after
// another, and removes it. Their median latency.
Result<double> try_latency_s(Client& client, const Model& model, partition::Plan plan,
                             const Blob& picture);
// The same with one image, for the model's raw outputs.
Result<std::vector<cnn::Tensor>> try_outputs(Client& client, const Model& model,
                                             partition::Plan plan, const Blob& image);

}  // namespace hyps::cli
