// Corrects predictions by what finished jobs have cost (README.md, "Learning from jobs"). Pure.
#pragma once

#include <optional>
#include <vector>

#include "common/cluster/protocol/manager.hpp"
#include "common/plan/planning/estimator.hpp"

namespace hyps::planning {

// The time of one partition on one device.
class StepTimer {
 public:
  void add(const Device& device, const partition::Partition& part, double seconds);
  // The median at the device's present speed, once there are enough runs.
  [[nodiscard]] std::optional<protocol::StepTime> median(const Device& device,
                                                         const partition::Partition& part) const;

 private:
  RecentRuns runs_;
};

// Adds what only earlier plans of the same network have shown.
protocol::ObservedCosts merged(protocol::ObservedCosts latest,
                               const protocol::ObservedCosts& earlier);

// Sets `corrections` from `observed`, unless that describes another network.
void take_corrections(const cnn::Graph& graph, std::vector<Device>& devices);

// A new plan replaces the running one if it is predicted to take less than this fraction of its
// time.
double replacement_threshold(const partition::Plan& plan, const std::vector<Device>& devices,
                             bool has_more_devices = false);

}  // namespace hyps::planning
