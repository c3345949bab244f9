// Lets a fault hit all processes of a control node: `c1` stands for `c1-hub`, `c1-voter` and so on.
#pragma once

#include "services/cli/chaos/nodes.hpp"
#include "services/cli/cli.hpp"

namespace hyps::cli {

std::unique_ptr<Nodes> with_control_nodes(std::unique_ptr<Nodes> processes);
// The name of the leading control node.
Result<std::string> find_leader(const Cli& cli);

}  // namespace hyps::cli
