// Estimates a worker's speed, link and load from its telemetry (README.md, "Estimator"). Pure.
#pragma once

#include <deque>
#include <map>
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

// A device's speed with one model, as a fraction of its benchmark speed.
class ModelSpeed {
 public:
  // Returns whether a run of this duration should be added. It accepts two runs per second.
  bool wants_run(const partition::Partition& part, double ms, Milliseconds now);
  // Returns whether fraction() has changed.
  bool add_run(const Device& device, const partition::Partition& part, double ms);
  [[nodiscard]] double fraction() const { return fraction_; }  // 0 until there are enough runs.

 private:
  std::deque<double> samples_;
  Milliseconds sampled_at_{0};
  double fraction_ = 0;
};

}  // namespace hyps::planning
