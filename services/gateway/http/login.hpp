// Asks the broker what a user of the dashboard may do.
#pragma once

#include "common/base/result.hpp"
#include "common/cluster/runtime/config.hpp"

namespace hyps::gateway {

Error not_an_operator();

// Connects with the user's name and password, which `broker` holds, and sends a query on the topic
// of commands. Errors: unsupported, if the user is no operator; disconnected.
Status check_operator(const runtime::BrokerConfig& broker);

}  // namespace hyps::gateway
