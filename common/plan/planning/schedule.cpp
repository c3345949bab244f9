#include <algorithm>
#include <limits>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>

#include "common/plan/partition/overlaps.hpp"
#include "common/plan/planning/copies.hpp"
#include "common/plan/planning/holdings.hpp"
#include "common/plan/planning/hub_cost.hpp"
#include "common/plan/planning/planning.hpp"
#include "common/plan/planning/runs.hpp"
#include "common/plan/planning/speed.hpp"
#include "common/plan/planning/stream.hpp"
#include "common/plan/planning/tuning.hpp"
#include "common/plan/planning/wire.hpp"

namespace hyps::planning {

namespace {

// A result. The hub passes it on while it arrives.
struct Sent {
  double made = 0;
  double from = 0;  // it arrives at the hub
  double to = 0;
  double bytes = 0;
  double part = 1;  // of these, where a link compresses them
  bool is_small = false;
  WorkerId by = {};       // who keeps it: it is not sent there
  std::size_t order = 0;  // the partition that this worker was told to begin with
  int siblings = -1;      // slices or tiles of one group; -1: it was made by no such
};

// One direction of the hub's link, which concurrent transfers share.
class SharedLink {
 public:
  explicit SharedLink(double byte_s) : byte_s_(byte_s) {}

  // Returns the earliest end of a transfer that would take `alone_s` on its worker's link.
  double transfer(double begin_s, double alone_s, double worker_byte_s) {
    if (alone_s == 0) return 0;
    transfers_.emplace(begin_s, alone_s * std::min(1.0, byte_s_ / worker_byte_s));
    double end_s = 0;
    for (const auto& [begins_s, takes_s] : transfers_) {
      if (begins_s > std::max(end_s, begin_s)) break;
      end_s = std::max(end_s, begins_s) + takes_s;
    }
    return end_s;
  }

 private:
  double byte_s_;
  std::multimap<double, double> transfers_;  // The duration of each, by its start.
};

// What a partition waits for.
struct Wait {
  double given = 0;
  double arrived = 0;
  double told = 0;  // its results may leave
  std::size_t order = 0;
};

// Whether a worker goes on with it by itself: it has made all that it takes since it got an order.
bool goes_on(const partition::Partition& part, const Device& device,
             const std::vector<const Sent*>& inputs) {
  return !part.replication.votes() && !inputs.empty() && inputs.size() == part.inputs.size() &&
         std::all_of(inputs.begin(), inputs.end(), [&](const Sent* input) {
           return input->by == device.id && input->order == inputs.front()->order;
         });
}

// Nothing is stored before what it is made of: that has to be there, and the hub to say so.
Wait wait_going_on(const std::vector<const Sent*>& inputs, double trip_s, double hop_s) {
  Wait wait;
  wait.order = inputs.front()->order;
  for (const Sent* input : inputs) {
    wait.given = wait.arrived = std::max(wait.given, input->made);
    wait.told = std::max(wait.told, input->is_small ? input->from - trip_s : input->to + hop_s);
  }
  return wait;
}

// The hub sends them one by one as they are made; all others when the last one is there.
bool come_one_by_one(const std::vector<const Sent*>& inputs) {
  return std::all_of(inputs.begin(), inputs.end(), [&](const Sent* input) {
    return input->siblings >= 0 && input->siblings == inputs.front()->siblings;
  });
}

// `picture_s`: of what the user has sent.
Wait wait_for_order(std::vector<const Sent*> inputs, const Device& device, double trip_s,
                    double hop_s, double arriving_s, double picture_s, SharedLink& hub_out) {
  Wait wait{trip_s, trip_s};
  for (const Sent* input : inputs) {
    wait.given = std::max(wait.given, input->from + hop_s);
    wait.arrived = std::max(wait.arrived, input->to + hop_s);
  }
  const bool waits = !come_one_by_one(inputs);
  std::sort(inputs.begin(), inputs.end(),
            [](const Sent* a, const Sent* b) { return a->from < b->from; });
  wait.arrived = std::max(wait.arrived, hub_out.transfer(trip_s, picture_s, arriving_s));
  double link_free_s = (waits ? wait.given : trip_s) + picture_s;
  for (const Sent* input : inputs) {
    if (input->by == device.id) continue;
    wait.arrived =
        std::max(wait.arrived,
                 hub_out.transfer(input->from + hop_s,
                                  moving_s(input->bytes, input->part, arriving_s), arriving_s));
    link_free_s = std::max(link_free_s, input->from + hop_s) +
                  moving_s(input->bytes, input->part, arriving_s);
  }
  wait.arrived = std::max(wait.arrived, link_free_s);
  return wait;
}

// Siblings run at the same time: on devices of one machine they share its cores.
class Sharing {
 public:
  Sharing(const partition::Plan& plan, const Placement& placement,
          const std::vector<Device>& devices)
      : plan_(plan), placement_(placement) {
    for (const Device& device : devices) devices_[device.id] = &device;
  }

  // How many times as long this partition takes.
  double slowdown(const partition::Partition& part, const Device& device) {
    if (!partition::is_sibling(part.kind)) return 1;
    if (std::exchange(counted_, part.nodes) != part.nodes) count(part);
    return device.machine.empty() ? 1 : std::max(1.0, busy_.at(device.machine));
  }

 private:
  void count(const partition::Partition& first) {
    busy_.clear();
    std::set<WorkerId> counted;
    for (const auto& part : plan_.partitions) {
      const auto worker = placement_.worker_of.find(part.name);
      const bool is_one = part.kind == first.kind && part.nodes == first.nodes;
      if (!is_one || worker == placement_.worker_of.end()) continue;
      const Device& device = *devices_.at(worker->second);
      if (counted.insert(device.id).second) busy_[device.machine] += device.part_of_machine;
    }
  }

  const partition::Plan& plan_;
  const Placement& placement_;
  std::map<WorkerId, const Device*> devices_;
  std::optional<cnn::Range> counted_;   // The nodes of the siblings that busy_ is about.
  std::map<std::string, double> busy_;  // machine → how much of it the siblings want
};

// Takes the partitions in the order in which they stand.
std::vector<Slot> list_schedule(const partition::Plan& plan, const Placement& placement,
                                const std::vector<Device>& devices, const Link& link) {
  const auto speeds = speeds_of(devices);
  std::map<WorkerId, const Device*> device_of;
  for (const Device& device : devices) device_of[device.id] = &device;
  Sharing sharing(plan, placement, devices);
  std::map<std::string, Sent> sent;
  std::map<WorkerId, double> free_at;
  Holdings held;
  for (const auto& part : plan.partitions) {
    const auto worker = placement.worker_of.find(part.name);
    if (worker != placement.worker_of.end()) held.add(part, worker->second);
  }
  if (devices.empty()) return {};
  const bool fused = is_fused(plan, placement);
  SharedLink hub_in(hub_byte_s(devices, link));
  SharedLink hub_out = hub_in;
  std::vector<Slot> slots;
  // Partitions stand in topological order, slices of one layer beside each other, so taking them as
  // they come is a list schedule.
  for (const auto& part : plan.partitions) {
    const auto worker = placement.worker_of.find(part.name);
    const auto speed =
        worker == placement.worker_of.end() ? speeds.end() : speeds.find(worker->second);
    if (speed == speeds.end()) return {};
    const Device& device = *device_of.at(worker->second);
    const ByteTimes byte = effective_byte_times(device, speed->second, link);
    const double trip_s = device.round_trip_s / 2;
    const double hop_s = link.latency_s + trip_s;
    std::vector<const Sent*> inputs;
    for (const auto& input : part.inputs) {
      const auto made = sent.find(input.name);
      if (made != sent.end()) inputs.push_back(&made->second);  // else the user has sent it
    }
    Wait wait;
    if (goes_on(part, device, inputs)) {
      wait = wait_going_on(inputs, trip_s, hop_s);
    } else {
      wait = wait_for_order(inputs, device, trip_s, hop_s, byte.arriving_s,
                            fetching_s(part, device, byte), hub_out);
      wait.order = slots.size();
    }
    Slot slot{.partition = part.name,
              .worker = worker->second,
              .given_s = wait.given,
              .arrived_s = wait.arrived};
    slot.begin_s = std::max(slot.arrived_s, free_at[slot.worker]);
    slot.end_s =
        slot.begin_s + compute_s(part, device, speed->second) * sharing.slowdown(part, device);
    if (held.room(device) < 0) {
      slot.end_s += static_cast<double>(part.cost.weight_bytes) / tuning::kCardReadRate;
    }
    free_at[slot.worker] = slot.end_s;
    const double leaves_s = std::max(slot.end_s, wait.told) + trip_s;
    slot.sent_s = leaves_s;
    for (const auto& output : part.outputs) {
      const auto bytes = fused ? 0 : static_cast<double>(output.bytes());
      const double compressed = part.kind == partition::Kind::ingest
                                    ? tuning::kDecodedImageSize
                                    : part_on_its_way(output, device);
      const double alone_s = moving_s(bytes, compressed, byte.sending_s);
      slot.sent_s =
          std::max(slot.sent_s + alone_s, hub_in.transfer(slot.sent_s, alone_s, byte.sending_s));
      sent[output.name] = {
          slot.end_s,
          leaves_s,
          slot.sent_s,
          bytes,
          compressed,
          fused || output.bytes() <= kSmallBytes,
          slot.worker,
          wait.order,
          partition::is_sibling(part.kind) ? static_cast<int>(part.nodes.begin) : -1};
    }
    slots.push_back(std::move(slot));
  }
  return slots;
}

}  // namespace

std::vector<Slot> schedule_of(const partition::Plan& plan, const Placement& placement,
                              const std::vector<Device>& devices, const Link& link) {
  if (!partition::has_overlaps(plan)) return list_schedule(plan, placement, devices, link);
  const std::vector<Slot> dispatched =
      list_schedule(partition::as_tasks(plan), placement, devices, link);
  const std::vector<std::size_t> order = partition::dispatch_order(plan);
  std::vector<Slot> slots(dispatched.size());
  for (std::size_t i = 0; i < slots.size(); ++i) slots[order[i]] = dispatched[i];
  return slots;
}

std::map<WorkerId, std::vector<double>> computing_s(const partition::Plan& plan,
                                                    const std::vector<Device>& devices) {
  const auto speeds = speeds_of(devices);
  std::map<WorkerId, std::vector<double>> seconds;
  for (const Device& device : devices) {
    for (const auto& part : plan.partitions) {
      seconds[device.id].push_back(compute_s(part, device, speeds.at(device.id)));
    }
  }
  return seconds;
}

double predict_latency_s(const partition::Plan& plan, const Placement& placement,
                         const std::vector<Device>& devices, const Link& link) {
  double last_s = -1;
  for (const Slot& slot : schedule_of(plan, placement, devices, link)) {
    last_s = std::max(last_s, slot.sent_s);
  }
  if (last_s < 0) return std::numeric_limits<double>::infinity();
  const HubCost hub = hub_cost_of(partition::as_tasks(plan), placement, devices, link);
  return std::max({last_s, disk_cost_of(hub, devices.front(), last_s).seconds, hub.cpu_s});
}

}  // namespace hyps::planning
