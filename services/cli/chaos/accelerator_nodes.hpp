// Accelerators as nodes. Their servers belong to others, so their hosts simulate the faults.
#pragma once

#include "services/cli/chaos/nodes.hpp"
#include "services/cli/cli.hpp"

namespace hyps::cli {

// It is null if the cluster has none, or does not say so within a few seconds.
std::unique_ptr<Nodes> accelerator_nodes(const Cli& cli);

}  // namespace hyps::cli
