// A plan in words: why it is cut so, what each device has to do, and what takes the time.
#pragma once

#include <string>
#include <vector>

#include "common/plan/planning/planning.hpp"

namespace hyps::planning {

// Lines, each without its end.
std::vector<std::string> reasons_of_cuts(const partition::Plan& plan,
                                         const std::vector<Device>& devices);

// Two lines on a stream's rate, bottleneck and writes, or none if a partition has no device.
std::string stream_text(const partition::Plan& plan, const Placement& placement,
                        const std::vector<Device>& devices, bool is_durable = true);

struct Share {  // of one device, in one image
  WorkerId worker;
  std::int64_t held_bytes = 0;
  double computes_s = 0;
  std::int64_t takes_bytes = 0;
  std::int64_t gives_bytes = 0;
};
// By worker; those that have nothing to do too. Copies share their partition's work equally.
std::vector<Share> shares_of(const partition::Plan& plan, const std::vector<Slot>& slots,
                             const std::vector<Device>& devices,
                             const std::map<PartitionName, std::vector<WorkerId>>& copies = {});

// What one image waits for: the chain of partitions of which each began when the one before it had
// given its maps, or its device free.
struct Limits {
  double computing_s = 0;
  double moving_s = 0;
  Slot longest;  // of that chain, to compute
};
// REQUIRES: slots of schedule_of(plan, …), not empty.
Limits limits_of(const partition::Plan& plan, const std::vector<Slot>& slots);

}  // namespace hyps::planning
