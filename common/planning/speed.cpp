#include "common/planning/speed.hpp"

#include <algorithm>
#include <cmath>
#include <initializer_list>
#include <optional>

#include "common/partition/shortcuts.hpp"
#include "common/planning/wire.hpp"

namespace hyps::planning {

namespace {

constexpr double kFlopsPerWeightByte = 4;  // that a device does while it reads a byte of weights

double cores_of(const Device& device) { return std::max(1, device.cores); }

bool is_measured(const Device& device) { return std::isfinite(device.gflops) && device.gflops > 0; }

double usual_gflops_per_core(const std::vector<Device>& devices) {
  std::vector<double> measured;
  for (const auto& device : devices) {
    if (is_measured(device)) measured.push_back(device.gflops / cores_of(device));
  }
  if (measured.empty()) return kAssumedGflopsPerCore;
  std::sort(measured.begin(), measured.end());
  return measured[measured.size() / 2];
}

// Of a whole machine, by its name: the most that was measured there. What was measured while others
// were busy would make equal workers look different.
std::map<std::string, double> machine_gflops(const std::vector<Device>& devices) {
  std::map<std::string, double> most;
  for (const auto& device : devices) {
    if (device.machine.empty() || device.part_of_machine <= 0 || !is_measured(device)) continue;
    double& gflops = most[device.machine];
    gflops = std::max(gflops, device.gflops / device.part_of_machine);
  }
  return most;
}

// The time of its nodes; of a slice or tile the part that it has of their operations.
std::optional<double> profiled_s(const partition::Partition& part, const Device& device) {
  const auto known = static_cast<std::int64_t>(device.taken.size());
  if (!partition::has_layers(part.kind) || part.nodes.end >= known) return std::nullopt;
  const Taken& before = device.taken[static_cast<std::size_t>(part.nodes.begin)];
  const Taken& after = device.taken[static_cast<std::size_t>(part.nodes.end)];
  const double seconds = (after.seconds - before.seconds) * device.slowdown;
  const double flops = after.flops - before.flops;
  if (!partition::is_sibling(part.kind)) return seconds;
  return flops > 0 ? seconds * static_cast<double>(part.cost.flops) / flops
                   : seconds / part.slice_count;
}

}  // namespace

std::map<WorkerId, double> speeds_of(const std::vector<Device>& devices) {
  const auto machines = machine_gflops(devices);
  const double per_core = usual_gflops_per_core(devices);
  std::map<WorkerId, double> speeds;
  for (const auto& device : devices) {
    double gflops = is_measured(device) ? device.gflops : per_core * cores_of(device);
    const auto machine = machines.find(device.machine);
    if (is_measured(device) && machine != machines.end()) {
      gflops = machine->second * device.part_of_machine;
    }
    speeds[device.id] = gflops * 1e9 * device.model_speed / device.slowdown;
  }
  return speeds;
}

void take_model_speeds(const std::map<WorkerId, double>& gflops, std::vector<Device>& devices) {
  for (Device& device : devices) device.model_speed = 1;
  const auto speeds = speeds_of(devices);
  std::vector<double> parts;
  for (Device& device : devices) {
    const auto shown = gflops.find(device.id);
    if (shown == gflops.end()) continue;
    device.model_speed = shown->second * 1e9 / (speeds.at(device.id) * device.slowdown);
    parts.push_back(device.model_speed);
  }
  if (parts.empty()) return;
  std::sort(parts.begin(), parts.end());
  const double usual = parts[parts.size() / 2];
  for (Device& device : devices) {
    if (!gflops.contains(device.id)) device.model_speed = usual;
  }
}

// A link of which one way is known is taken for as fast the other way.
ByteTimes byte_times(const Device& device, const Link& link) {
  const auto first_known = [](std::initializer_list<double> rates) {
    return *std::find_if(rates.begin(), rates.end(), [](double rate) { return rate > 0; });
  };
  const double usual =
      std::min(link.bytes_per_second, first_known({device.hub.link_rate, link.bytes_per_second}));
  return {1 / first_known({device.sending_rate, device.arriving_rate, usual}),
          1 / first_known({device.arriving_rate, device.sending_rate, usual})};
}

double fetching_s(const partition::Partition& part, const Device& device, const ByteTimes& byte) {
  const bool reads = part.kind == partition::Kind::ingest || partition::reads_picture(part);
  return reads ? device.picture_bytes * byte.arriving_s : 0;
}

// Weights count for more than their reading: a tile turns those of its convolutions for a few rows.
double work_of(const partition::Partition& part) {
  if (part.kind == partition::Kind::ingest) return kFlopsPerIngestedByte * bytes_moved(part);
  const double reading = partition::reads_picture(part) ? kFlopsPerPicture : 0;
  const double flops_a_byte = part.kind == partition::Kind::tile ? 40 : 10;
  return reading + static_cast<double>(part.cost.flops) +
         flops_a_byte * static_cast<double>(part.cost.weight_bytes);
}

double compute_s(const partition::Partition& part, const Device& device, double flops_per_s) {
  return profiled_s(part, device).value_or(work_of(part) / flops_per_s);
}

double pipeline_flops(const cnn::Cost& cost) {
  return static_cast<double>(cost.flops) +
         kFlopsPerWeightByte * static_cast<double>(cost.weight_bytes);
}

namespace {

double bytes_of_maps(const std::vector<cnn::Value>& values) {
  double bytes = 0;
  for (const auto& value : values) {
    if (!value.shape.empty()) bytes += static_cast<double>(value.bytes());  // not image and answer
  }
  return bytes;
}

double moving_maps_s(const std::vector<cnn::Value>& values, const Device& device, double byte_s) {
  double seconds = 0;
  for (const auto& value : values) {
    if (value.shape.empty()) continue;
    seconds += moving_s(static_cast<double>(value.bytes()), part_on_its_way(value, device), byte_s);
  }
  return seconds;
}

}  // namespace

double bytes_moved(const partition::Partition& part) {
  return bytes_of_maps(part.inputs) + bytes_of_maps(part.outputs);
}

double busy_s(const partition::Partition& part, const Device& device, double flops_per_s,
              const Link& link) {
  const ByteTimes byte = byte_times(device, link);
  return profiled_s(part, device).value_or(pipeline_flops(part.cost) / flops_per_s) +
         fetching_s(part, device, byte) + moving_maps_s(part.inputs, device, byte.arriving_s) +
         moving_maps_s(part.outputs, device, byte.sending_s);
}

}  // namespace hyps::planning
