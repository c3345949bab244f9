// Every gateway computes the same assignment, so they need no coordinator.
#pragma once

#include "services/gateway/cameras/camera.hpp"

namespace hyps::gateway {

using Gateways = std::map<std::string, bool>;  // Whether each online gateway has ffmpeg.

// Maps cameras to gateways, evenly. A camera that is pinned to an offline gateway goes to another
// one, which only reports that.
std::map<std::string, std::string> assign(const std::map<std::string, Camera>& cameras,
                                          const Gateways& gateways);

}  // namespace hyps::gateway
