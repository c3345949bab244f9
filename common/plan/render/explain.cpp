#include "common/plan/render/explain.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <cmath>

#include "common/base/units.hpp"
#include "common/plan/planning/holdings.hpp"
#include "common/plan/planning/stream.hpp"

namespace hyps::planning {

namespace {

using partition::Kind;
using partition::Partition;

std::string layers_text(const Partition& part) {
  if (part.layers.empty()) return "nothing";
  if (part.layers.size() == 1) return part.layers.front();
  return part.layers.front() + " to " + part.layers.back();
}

std::int64_t largest_budget(const std::vector<Device>& devices, bool safe) {
  std::int64_t largest = 0;
  for (const Device& device : devices) {
    if (device.safe_zone || !safe) largest = std::max(largest, device.memory_bytes);
  }
  return largest;
}

// Why it does not go on with the partition behind it.
std::string why_it_ends(const partition::Plan& plan, std::size_t index,
                        const std::vector<Device>& devices) {
  const Partition& part = plan.partitions[index];
  const Partition& next = plan.partitions[index + 1];
  if (next.kind == Kind::report) return "up to the end";
  if (next.kind == Kind::tile) return "up to layers that several devices compute in parallel";
  if (next.kind == Kind::horizontal) return "up to a layer that is too large for one device";
  const std::int64_t together = part.memory_bytes() + next.cost.weight_bytes;
  const std::int64_t budget = largest_budget(devices, part.safe_zone || next.safe_zone);
  if (budget > 0 && together > budget) {
    return fmt::format("with the next layers it would need {}, and a device has {}",
                       format_bytes(together), format_bytes(budget));
  }
  if (!next.worker.empty() && next.worker != part.worker) {
    return fmt::format("because the next layers are better placed on {}", next.worker.text);
  }
  if (plan.objective == partition::Objective::throughput) {
    return "to balance the load per image across devices";
  }
  return "as requested";
}

std::string reason_of(const partition::Plan& plan, std::size_t index,
                      const std::vector<Device>& devices) {
  const Partition& part = plan.partitions[index];
  switch (part.kind) {
    case Kind::ingest:
      return "reads the image, in the safe zone";
    case Kind::report:
      return "produces the result, in the safe zone";
    case Kind::region:
      return fmt::format("the whole network, on up to {} region(s) of the image in parallel",
                         part.max_regions);
    case Kind::join:
      return "joins their results and selects the objects to crop, in the safe zone";
    case Kind::tile:
      return fmt::format("{} in {} bands of rows, computed in parallel", layers_text(part),
                         part.slice_count);
    case Kind::horizontal:
      return fmt::format("{} in {} slices: one device has too little memory for it",
                         layers_text(part), part.slice_count);
    case Kind::vertical:
      break;
  }
  return layers_text(part) + ", " + why_it_ends(plan, index, devices);
}

const Slot* slot_that_makes(const partition::Plan& plan, const std::vector<Slot>& slots,
                            const std::string& tensor) {
  for (std::size_t i = 0; i < slots.size(); ++i) {
    const auto& outputs = plan.partitions[i].outputs;
    const bool makes_it = std::any_of(outputs.begin(), outputs.end(),
                                      [&](const auto& value) { return value.name == tensor; });
    if (makes_it) return &slots[i];
  }
  return nullptr;
}

// nullptr: it waited for nobody.
const Slot* waited_for(const partition::Plan& plan, const std::vector<Slot>& slots,
                       std::size_t index) {
  const Slot& slot = slots[index];
  const Slot* last = nullptr;
  if (slot.begin_s > slot.arrived_s) {
    for (std::size_t i = 0; i < index; ++i) {
      if (slots[i].worker == slot.worker) last = &slots[i];
    }
    return last;
  }
  for (const auto& input : plan.partitions[index].inputs) {
    const Slot* maker = slot_that_makes(plan, slots, input.name);
    if (maker != nullptr && (last == nullptr || maker->sent_s > last->sent_s)) last = maker;
  }
  return last;
}

}  // namespace

std::vector<std::string> reasons_of_cuts(const partition::Plan& plan,
                                         const std::vector<Device>& devices) {
  std::vector<std::string> lines;
  for (std::size_t i = 0; i < plan.partitions.size(); ++i) {
    const Partition& part = plan.partitions[i];
    if (part.slice_index > 0) continue;
    const std::string last =
        part.slice_count > 1 ? " and its siblings" : "";  // of siblings one line says all
    lines.push_back(part.name.text + last + ": " + reason_of(plan, i, devices));
  }
  return lines;
}

std::string stream_text(const partition::Plan& plan, const Placement& placement,
                        const std::vector<Device>& devices, bool is_durable) {
  const StreamForecast stream = forecast_stream(plan, placement, devices);
  if (!std::isfinite(stream.interval_s)) return {};
  const double written = is_durable ? stream.written_bytes : 0;
  return fmt::format(
      "Predicted under load: {:.2f} frames per second\n"
      "The bottleneck is {}. At that rate, the hub writes {:.0f} GB per day ({:.2f} MB per "
      "image).\n",
      1 / stream.interval_s, stream.bottleneck, written / stream.interval_s * 86'400 / 1e9,
      written / 1e6);
}

std::vector<Share> shares_of(const partition::Plan& plan, const std::vector<Slot>& slots,
                             const std::vector<Device>& devices,
                             const std::map<PartitionName, std::vector<WorkerId>>& copies) {
  std::map<WorkerId, Share> shares;
  Holdings held;
  for (const Device& device : devices) shares[device.id].worker = device.id;
  for (std::size_t i = 0; i < slots.size(); ++i) {
    const Partition& part = plan.partitions[i];
    std::vector<WorkerId> holders;
    if (const auto found = copies.find(part.name); found != copies.end()) holders = found->second;
    holders.push_back(slots[i].worker);
    const std::int64_t count = std::ssize(holders);
    for (const WorkerId& worker : holders) {
      Share& share = shares[worker];
      held.add(part, worker);
      share.held_bytes = held.bytes(worker);
      share.computes_s += (slots[i].end_s - slots[i].begin_s) / static_cast<double>(count);
      for (const auto& input : part.inputs) share.takes_bytes += input.bytes() / count;
      for (const auto& output : part.outputs) share.gives_bytes += output.bytes() / count;
    }
  }
  std::vector<Share> sorted;
  sorted.reserve(shares.size());
  for (auto& [id, share] : shares) sorted.push_back(std::move(share));
  return sorted;
}

Limits limits_of(const partition::Plan& plan, const std::vector<Slot>& slots) {
  const auto by_end = [](const Slot& a, const Slot& b) { return a.end_s < b.end_s; };
  const Slot* at = &*std::max_element(slots.begin(), slots.end(), by_end);
  Limits limits{0, 0, *at};
  const double all_s = at->end_s;
  while (at != nullptr) {
    const double computes_s = at->end_s - at->begin_s;
    limits.computing_s += computes_s;
    if (computes_s > limits.longest.end_s - limits.longest.begin_s) limits.longest = *at;
    at = waited_for(plan, slots, static_cast<std::size_t>(at - slots.data()));
  }
  limits.moving_s = all_s - limits.computing_s;
  return limits;
}

}  // namespace hyps::planning
