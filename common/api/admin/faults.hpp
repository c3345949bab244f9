// What an uptime monitor should report. `hyps status --check` and the HTTP API both decide by this.
#pragma once

#include <string>
#include <vector>

#include "common/api/replies/replies.hpp"
#include "common/cluster/client/client.hpp"

namespace hyps {

// Returns a sentence for each part of the cluster that has failed, even if results still come.
// A model that is being replaced is no fault, as long as its earlier version serves. An update that
// has failed or fits no worker is one.
Texts faults_in(const reply::ClusterStatus& status, const std::vector<reply::Model>& models);

// Asks the hub, and waits up to `timeout` for each reply.
Result<Texts> ask_faults(client::Client& client, Milliseconds timeout);

}  // namespace hyps
