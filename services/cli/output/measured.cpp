#include "services/cli/output/measured.hpp"

#include <algorithm>
#include <map>
#include <utility>

#include "common/cluster/protocol/refs.hpp"

namespace hyps::cli {

namespace {

double bytes_in(const std::vector<cnn::Value>& values) {
  double bytes = 0;
  for (const cnn::Value& value : values) {
    if (!value.shape.empty()) bytes += static_cast<double>(value.bytes());  // not the picture
  }
  return bytes;
}

}  // namespace

std::vector<planning::Slot> measured_slots(const reply::Timeline& timeline,
                                           const partition::Plan& plan) {
  std::map<std::pair<std::string, std::string>, double> given_s;  // last, by partition and worker
  std::map<std::string, planning::Slot> stored;
  for (const reply::JobEvent& event : timeline) {
    const protocol::EventKind what = event.event;
    const std::string name = event.partition;
    const std::string worker = event.worker;
    const double at_s = static_cast<double>(event.ms) / 1000;
    if (what == protocol::EventKind::started) given_s[{name, worker}] = at_s;
    const partition::Partition* part = plan.find(protocol::main_stage_of(PartitionName(name)));
    const auto given = given_s.find({name, worker});
    if (what != protocol::EventKind::stored || part == nullptr || given == given_s.end()) continue;
    const double in = bytes_in(part->inputs);
    const double out = bytes_in(part->outputs);
    const double busy_s = event.compute_ms.value_or(0) / 1000 + event.load_ms.value_or(0) / 1000;
    const double moving_s = std::max(0.0, at_s - given->second - busy_s);
    planning::Slot slot{.partition = PartitionName(name), .worker = WorkerId(worker)};
    slot.given_s = given->second;
    slot.arrived_s = slot.begin_s =
        given->second + (in + out > 0 ? moving_s * in / (in + out) : moving_s / 2);
    slot.end_s = std::min(at_s, slot.begin_s + busy_s);
    slot.sent_s = at_s;
    stored[name] = slot;
  }
  std::vector<planning::Slot> slots;
  for (const auto& part : plan.partitions) {
    for (const auto& [name, slot] : stored) {
      if (protocol::main_stage_of(slot.partition) == part.name) slots.push_back(slot);
    }
  }
  return slots;
}

}  // namespace hyps::cli
