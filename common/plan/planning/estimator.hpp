// Estimates a worker's speed, link and load from its telemetry (README.md, "Estimator"). Pure.
#pragma once

#include <deque>
#include <map>
#include <optional>
#include <vector>

#include "common/base/time.hpp"
#include "common/cluster/protocol/worker.hpp"
#include "common/plan/planning/planning.hpp"

namespace hyps::planning {

// A report that has not arrived is passed as its default value.
Device device_of(const protocol::WorkerInfo& info, const protocol::Pace& pace,
                 const protocol::Condition& condition);

// The speed that other programs leave to the device, judged by its own telemetry alone.
double gflops_of(const Device& device);
// The same in FLOP/s, corrected by what the other devices have measured.
std::map<WorkerId, double> speeds_of(const std::vector<Device>& devices);

// The seconds per byte from the device to the hub, and from the hub to the device.
struct ByteTimes {
  double sending_s = 0;
  double arriving_s = 0;
};
ByteTimes byte_times(const Device& device, const Link& link = {});
// The time to send a task with inputs of this size to the device, and to hear back from it.
double transfer_s(const Device& device, double bytes, const Link& link = {});

// The latest runs on one device. Each is kept as the GFLOP that its benchmark does in that time,
// so that it remains valid when the device's speed changes.
class RecentRuns {
 public:
  // Divides the run by `scale`. Returns false if it is too short, or was disturbed.
  bool add(const Device& device, double seconds, double scale = 1);
  // The run at this fraction from the fastest to the slowest, once there are enough.
  [[nodiscard]] std::optional<double> quantile(double fraction) const;

 private:
  std::deque<double> gflop_;
};

// A device's speed with one model, as a fraction of its benchmark speed.
class ModelSpeed {
 public:
  // Returns whether fraction() has changed.
  bool add(const Device& device, const partition::Partition& part, double seconds,
           Milliseconds now);
  [[nodiscard]] double fraction() const { return fraction_; }  // 0 until there are enough runs.

 private:
  RecentRuns runs_;
  Milliseconds sampled_at_{0};
  double fraction_ = 0;
};

}  // namespace hyps::planning
