// Starts Mosquitto behind the WebSocket proxy.
#pragma once

#include <filesystem>
#include <span>

#include "common/base/result.hpp"

namespace hyps::gateway {

// Writes a copy of Mosquitto's settings into `folder`, starts the proxy, and replaces this process
// with `COMMAND… -c COPY`. With an empty command, it only renews the copy, before a reload.
// The process must have a single thread.
Status launch_broker(const std::filesystem::path& file, const std::filesystem::path& folder,
                     std::span<char*> command);

}  // namespace hyps::gateway
