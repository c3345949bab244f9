// Every gateway computes the same assignment, so they need no coordinator.
#pragma once

#include <optional>
#include <set>

#include "services/gateway/cameras/camera.hpp"

namespace hyps::gateway {

using Costs = std::map<std::string, int>;  // By camera; see DecodeBudget::cost().

// What a gateway's heartbeat says.
struct Gateway {
  bool has_ffmpeg = false;
  bool is_on_hub = false;
  // The cameras that it reads. Releases before 0.4.0 omit this.
  std::optional<std::set<std::string>> cameras = {};
};
using Gateways = std::map<std::string, Gateway>;

// Maps cameras to gateways. A camera that is pinned to an offline gateway goes to another one,
// which only reports that.
std::map<std::string, std::string> assign(const std::map<std::string, Camera>& cameras,
                                          const Gateways& gateways, const Costs& costs);

}  // namespace hyps::gateway
