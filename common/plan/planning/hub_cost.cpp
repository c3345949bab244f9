#include "common/plan/planning/hub_cost.hpp"

#include <algorithm>
#include <set>

#include "common/plan/planning/copies.hpp"
#include "common/plan/planning/speed.hpp"
#include "common/plan/planning/stream.hpp"
#include "common/plan/planning/tuning.hpp"
#include "common/plan/planning/wire.hpp"

namespace hyps::planning {

// A value in RocksDB's log is written again if it still exists when the write buffer is full.
// Checkpoints get there only if they live long (common/cluster/store/README.md, "Tiers").
DiskCost disk_cost_of(const HubCost& hub, const Device& any, double latency_s,
                      double running_jobs) {
  const bool is_file = any.picture_bytes >= tuning::kImageFileBytes;
  const double old_share =
      1 - tuning::kCheckpointSyncS / std::max(latency_s, tuning::kCheckpointSyncS);
  const double logged = (is_file ? 0 : any.picture_bytes) + old_share * hub.checkpoint_bytes;
  const double rewritten =
      std::min(1.0, (running_jobs + tuning::kKeptImages) * logged / tuning::kWriteBufferBytes);
  const double bytes = tuning::kRecordBytesPerJob + logged * (1 + rewritten) +
                       (is_file ? any.picture_bytes + tuning::kJournalBytesPerImageFile : 0);
  return {bytes, any.hub.disk_rate > 0 ? bytes / any.hub.disk_rate : 0};
}

double hub_byte_s(const std::vector<Device>& devices, const Link& link) {
  if (devices.front().hub.link_rate > 0) return 1 / devices.front().hub.link_rate;
  std::vector<double> times;
  for (const Device& device : devices) {
    const ByteTimes byte = byte_times(device, link);
    times.push_back(std::min(byte.sending_s, byte.arriving_s));
  }
  std::ranges::sort(times);
  return times[(times.size() - 1) / 2];
}

bool is_beside_hub(const Device& device, const std::vector<Device>& devices) {
  const auto is_there = [](const Device& any) {
    return !any.machine.empty() && any.machine == any.hub.machine;
  };
  return is_there(device) && !std::ranges::all_of(devices, is_there);
}

double hub_cpu_s(const partition::Plan& plan, bool fused, const Device& any) {
  double tasks = fused ? 1 : 0;
  double bytes = any.picture_bytes;
  for (const auto& part : plan.partitions) {
    if (fused) break;
    tasks += part.replication.runs();
    for (const auto& output : part.outputs) bytes += static_cast<double>(output.bytes());
  }
  return (tasks * tuning::kHubSecondsPerTask + bytes * tuning::kHubSecondsPerByte) *
         (any.hub.disk_rate > 0 ? tuning::kDurableFactor : 1) /
         (any.hub.cores > 0 ? any.hub.cores : tuning::kAssumedHubCores);
}

HubCost hub_cost_of(const partition::Plan& plan, const Placement& placement,
                    const std::vector<Device>& devices, const Link& link) {
  const double hub_s = hub_byte_s(devices, link);
  const double image_bytes = devices.front().picture_bytes;
  const bool fused = is_fused(plan, placement);
  double in_s = 0;
  double out_s = 0;
  double checkpoint_bytes = 0;
  std::set<std::pair<WorkerId, std::string>> present;  // A worker receives each tensor only once.
  for (const auto& part : plan.partitions) {
    const Device& device =
        *std::ranges::find(devices, placement.worker_of.at(part.name), &Device::id);
    const ByteTimes byte = byte_times(device, link);
    // A worker with a faster link than the hub's is on the hub's machine.
    const auto link_s = [&](const cnn::Value& value, double byte_s) {
      const double own_s = value.name == partition::kImageTensor
                               ? image_bytes * byte_s
                               : moving_s(static_cast<double>(value.bytes()),
                                          part_on_its_way(value, device), byte_s);
      return own_s * std::min(1.0, hub_s / byte_s);
    };
    for (const auto& input : part.inputs) {
      if (present.emplace(device.id, input.name).second)
        out_s += part.replication.runs() * link_s(input, byte.arriving_s);
    }
    if (fused) break;
    for (const auto& output : part.outputs) {
      if (!placement.copies.contains(part.name) && !part.replication.votes())
        present.emplace(device.id, output.name);
      in_s += link_s(output, byte.sending_s);
      checkpoint_bytes += stored_bytes_of(output, device);
    }
  }
  return {std::max(in_s, out_s), hub_cpu_s(plan, fused, devices.front()), checkpoint_bytes};
}

}  // namespace hyps::planning
