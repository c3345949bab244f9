// The hub of a control node that does not lead. It announces the leader, serves its metrics, and
// refuses queries. It refuses images only while no leader reads its broker.
#pragma once

#include <atomic>
#include <memory>

#include "common/cluster/transport/bus.hpp"
#include "services/control/node.hpp"
#include "services/hub/config.hpp"

namespace hyps::hub {

// Returns when the node leads or is dissolved, or the process is stopped.
void follow(const Config& config, control::Node& node, std::unique_ptr<bus::Bus> bus,
            const std::atomic<bool>& stopped);

}  // namespace hyps::hub
