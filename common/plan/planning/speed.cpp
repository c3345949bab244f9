#include "common/plan/planning/speed.hpp"

#include <algorithm>
#include <optional>

#include "common/cluster/protocol/manager.hpp"
#include "common/plan/partition/bands.hpp"
#include "common/plan/partition/shortcuts.hpp"
#include "common/plan/planning/tuning.hpp"
#include "common/plan/planning/wire.hpp"

namespace hyps::planning {

namespace {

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

double correction_of(const partition::Partition& part, const Device& device) {
  const bool decodes = part.kind == partition::Kind::ingest;
  if (!decodes && !partition::has_layers(part.kind)) return 1;
  const auto begin = static_cast<std::size_t>(decodes ? 0 : part.nodes.begin + 1);
  const auto end = static_cast<std::size_t>(decodes ? 1 : part.nodes.end + 1);
  if (begin >= end || end >= device.corrections.size()) return 1;
  const Correction& before = device.corrections[begin];
  const Correction& after = device.corrections[end];
  const double predicted_s = after.predicted_s - before.predicted_s;
  return predicted_s > 0 ? (after.corrected_s - before.corrected_s) / predicted_s : 1;
}

}  // namespace

const protocol::ObservedCosts* observations_of(const cnn::Graph& graph,
                                               const std::vector<Device>& devices) {
  const auto* observed = devices.empty() ? nullptr : devices.front().observed.get();
  const bool matches =
      observed != nullptr && observed->structure == partition::structure_digest_of(graph);
  return matches ? observed : nullptr;
}

ByteTimes effective_byte_times(const Device& device, double flops_per_s, const Link& link) {
  const ByteTimes wire = byte_times(device, link);
  const double cpu_s = tuning::kFlopsPerMovedByte * device.model_speed / flops_per_s;
  return {std::max(wire.sending_s, cpu_s), std::max(wire.arriving_s, cpu_s)};
}

double fetching_s(const partition::Partition& part, const Device& device, const ByteTimes& byte) {
  const bool reads = part.kind == partition::Kind::ingest || partition::reads_picture(part);
  return reads ? device.picture_bytes * byte.arriving_s : 0;
}

// Weights count for more than their reading: a tile turns those of its convolutions for a few rows.
double work_of(const partition::Partition& part) {
  if (part.kind == partition::Kind::ingest) {
    const double flops = tuning::kFlopsPerIngestedByte * bytes_moved(part);
    return partition::gives_bands(part) ? flops : std::min(tuning::kFlopsPerPicture, flops);
  }
  const double reading = partition::reads_picture(part) ? tuning::kFlopsPerPicture : 0;
  const double flops_a_byte = part.kind == partition::Kind::tile ? 40 : tuning::kFlopsPerWeightByte;
  return reading + static_cast<double>(part.cost.flops) +
         flops_a_byte * static_cast<double>(part.cost.weight_bytes);
}

double compute_s(const partition::Partition& part, const Device& device, double flops_per_s) {
  return profiled_s(part, device).value_or(work_of(part) / flops_per_s) *
         correction_of(part, device);
}

double decoding_flops(const Device& device) {
  return tuning::kFlopsPerPicture * device.model_speed * device.picture_bytes /
         tuning::kUsualPicture;
}

double pipeline_flops(const cnn::Cost& cost) {
  return static_cast<double>(cost.flops) +
         tuning::kFlopsPerWeightByte * static_cast<double>(cost.weight_bytes);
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
  const bool decodes = partition::reads_picture(part) ||
                       (part.kind == partition::Kind::ingest && part.activation_bytes > 0);
  const double own_s = profiled_s(part, device).value_or(pipeline_flops(part.cost) / flops_per_s) +
                       (decodes ? decoding_flops(device) / flops_per_s : 0);
  const double link_s = fetching_s(part, device, byte) +
                        moving_maps_s(part.inputs, device, byte.arriving_s) +
                        moving_maps_s(part.outputs, device, byte.sending_s);
  // Transfers overlap with other images' computation, except for the CPU time that they take.
  const double bytes = bytes_moved(part) + (decodes ? device.picture_bytes : 0);
  return std::max(own_s + std::min(link_s, tuning::kFlopsPerMovedByte * bytes / flops_per_s),
                  link_s);
}

}  // namespace hyps::planning
