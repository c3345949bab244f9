#include "common/plan/planning/stream.hpp"

#include <algorithm>
#include <limits>

#include "common/plan/partition/overlaps.hpp"
#include "common/plan/planning/copies.hpp"
#include "common/plan/planning/holdings.hpp"
#include "common/plan/planning/hub_cost.hpp"
#include "common/plan/planning/replicas.hpp"
#include "common/plan/planning/speed.hpp"
#include "common/plan/planning/tuning.hpp"

namespace hyps::planning {
namespace {

struct Holder {
  std::size_t device = 0;
  double seconds = 0;  // The time of one run.
  double share = 0;    // The fraction of the images that it computes.
};

struct SharedTask {
  partition::Partition part;
  std::vector<Holder> holders{};
};

// Divides the task's runs among its holders, so that the busiest of them has the least to do.
void share_work(SharedTask& task, std::vector<double>& busy) {
  constexpr int kBisections = 60;
  double low = 0;
  double high = 0;
  for (const Holder& holder : task.holders) {
    busy[holder.device] -= holder.share * holder.seconds;
    high = std::max(high, busy[holder.device] + holder.seconds);
  }
  const auto fill_to = [&](double level) {
    double runs = 0;
    for (Holder& holder : task.holders) {
      holder.share = std::clamp((level - busy[holder.device]) / holder.seconds, 0.0, 1.0);
      runs += holder.share;
    }
    return runs;
  };
  for (int i = 0; i < kBisections; ++i) {
    const double level = (low + high) / 2;
    (fill_to(level) < task.part.replication.runs() ? low : high) = level;
  }
  fill_to(high);
  for (const Holder& holder : task.holders) busy[holder.device] += holder.share * holder.seconds;
}

// A worker reserves a quarter of its memory for feature maps in transit, and maps the weights that
// this displaces again for each image. Those beyond all of its memory come from its card.
double rereading_s(const Device& device, double held_bytes, double flops_per_s) {
  const auto memory = static_cast<double>(device.memory_bytes);
  return std::max(0.0, held_bytes - 0.75 * memory) * tuning::kFlopsPerMappedByte / flops_per_s +
         std::max(0.0, held_bytes - memory) / tuning::kCardReadRate;
}

void set_times(std::vector<SharedTask>& tasks, const std::vector<Device>& devices,
               const Link& link) {
  constexpr double kMinSeconds = 1e-12;
  // A device runs one task at a time, so only the largest activations count.
  Holdings weights;
  std::vector<std::int64_t> activations(devices.size());
  for (const auto& [part, holders] : tasks) {
    partition::Partition idle = part;
    idle.activation_bytes = 0;
    for (const Holder& holder : holders) {
      weights.add(idle, devices[holder.device].id);
      activations[holder.device] = std::max(activations[holder.device], part.activation_bytes);
    }
  }
  const auto speeds = speeds_of(devices);
  for (auto& [part, holders] : tasks) {
    for (Holder& holder : holders) {
      const Device& device = devices[holder.device];
      const double speed = speeds.at(device.id);
      const auto all = static_cast<double>(weights.bytes(device.id));
      const double own = static_cast<double>(part.cost.weight_bytes) / std::max(all, 1.0);
      const double held = all + static_cast<double>(activations[holder.device]);
      holder.seconds = std::max(
          kMinSeconds, busy_s(part, device, speed, link) + own * rereading_s(device, held, speed));
    }
  }
}

}  // namespace

StreamForecast forecast_stream(const partition::Plan& plan, const Placement& given,
                               const std::vector<Device>& devices, const Link& link) {
  constexpr int kPasses = 16;  // Tasks with common holders take turns until their shares settle.
  const Placement placement = without_reserves(plan, given, devices);
  const bool fused = is_fused(plan, placement);
  std::vector<SharedTask> tasks;
  for (const auto& part : plan.partitions) {
    const auto first = placement.worker_of.find(part.name);
    if (first == placement.worker_of.end() ||
        std::ranges::count(devices, first->second, &Device::id) == 0) {
      return {std::numeric_limits<double>::infinity()};
    }
    if (fused && !partition::has_layers(part.kind)) continue;
    tasks.push_back({fused ? partition::fuse(plan) : partition::as_task(part, /*reuses=*/true)});
    const auto copies = placement.copies.find(part.name);
    for (std::size_t d = 0; d < devices.size(); ++d) {
      const bool has_copy =
          copies != placement.copies.end() && std::ranges::count(copies->second, devices[d].id) > 0;
      if (has_copy || devices[d].id == first->second) tasks.back().holders.push_back({d});
    }
  }
  set_times(tasks, devices, link);
  const HubCost hub = hub_cost_of(partition::as_tasks(plan), placement, devices, link);
  std::vector<double> busy(devices.size());
  std::ranges::transform(devices, busy.begin(), [&](const Device& device) {
    return is_beside_hub(device, devices) ? hub.cpu_s : 0;
  });
  for (int pass = 0; pass < kPasses; ++pass) {
    for (SharedTask& task : tasks) share_work(task, busy);
  }
  const auto busiest = static_cast<std::size_t>(std::ranges::max_element(busy) - busy.begin());
  const std::vector<StreamForecast> limits{{hub.cpu_s, "the hub's processor"},
                                           {busy[busiest], "worker " + devices[busiest].id.text},
                                           {hub.link_s, "the hub's link"}};
  StreamForecast limit = std::ranges::max(limits, {}, &StreamForecast::interval_s);
  const double jobs = tuning::kJobsPerDevice * static_cast<double>(devices.size());
  const DiskCost disk = disk_cost_of(hub, devices.front(), jobs * limit.interval_s, jobs);
  if (disk.seconds > limit.interval_s) limit = {disk.seconds, "the hub's disk"};
  limit.written_bytes = disk.bytes;
  limit.checkpoint_bytes = hub.checkpoint_bytes;
  return limit;
}

double predict_interval_s(const partition::Plan& plan, const Placement& placement,
                          const std::vector<Device>& devices, const Link& link) {
  return forecast_stream(plan, placement, devices, link).interval_s;
}

}  // namespace hyps::planning
