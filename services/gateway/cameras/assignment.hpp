// Every gateway computes the same assignment, so they need no coordinator.
#pragma once

#include <set>

#include "services/gateway/cameras/memory_budget.hpp"

namespace hyps::gateway {

using Costs = std::map<std::string, int>;  // By camera; see DecodeBudget::cost().

// What a gateway's heartbeat says.
struct Gateway {
  struct Memory {
    std::int64_t limit_mb = 0;
    std::map<std::string, std::int64_t> needs_mb = {};  // The measured memory per camera.
    std::set<std::string> refused = {};  // Those of its cameras that it only reports.
  };
  bool has_ffmpeg = false;
  bool is_on_hub = false;
  std::set<std::string> cameras = {};  // Those that it reads.
  Memory memory = {};
};
using Gateways = std::map<std::string, Gateway>;

// Maps cameras to gateways. A camera that is pinned to an offline gateway, or fits nowhere, goes to
// a gateway that only reports that.
std::map<std::string, std::string> assign(const std::map<std::string, Camera>& cameras,
                                          const Gateways& gateways, const Costs& costs);

}  // namespace hyps::gateway
