// Predicts a stream of images: its rate, what limits it, and how much the hub writes.
#pragma once

#include "common/plan/planning/planning.hpp"

namespace hyps::planning {

struct StreamForecast {
  double interval_s = 0;        // It is infinite if a partition has no device.
  std::string bottleneck{};     // Such as "worker w2" or "the hub's disk".
  double written_bytes = 0;     // For each image of a durable model.
  double checkpoint_bytes = 0;  // For each image, whether or not they reach the disk.
};
// The placement's copies include the replicas and their reserves.
StreamForecast forecast_stream(const partition::Plan& plan, const Placement& placement,
                               const std::vector<Device>& devices, const Link& link = {});

}  // namespace hyps::planning
