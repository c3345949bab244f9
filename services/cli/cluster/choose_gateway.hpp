// Which gateway can read a camera's source.
#pragma once

#include "services/cli/cli.hpp"
#include "services/gateway/cameras/camera.hpp"

namespace hyps::cli {

// Pins a source that exists on one machine only, and checks that the gateways know its kind.
Status choose_gateway(const Cli& cli, gateway::Camera& camera);

}  // namespace hyps::cli
