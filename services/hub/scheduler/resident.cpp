#include "services/hub/scheduler/resident.hpp"

#include <algorithm>

#include "common/messaging/parcel.hpp"
#include "services/hub/scheduler/shared_inputs.hpp"

namespace hyps::hub {

namespace {

// A worker drops kept outputs when it needs their memory, so they must be a small part of it.
constexpr std::uint64_t kMemoryShare = 16;

bool is_tile_of(const PlanState& plan, const partition::Partition& part, const WorkerId& worker) {
  const auto& routes = plan.routes_of(part.name);
  return part.kind == partition::Kind::tile && !part.replication.votes() && routes.size() == 1 &&
         routes.front().worker == worker;
}

bool is_read_only_on(const PlanState& plan, const std::string& tensor, const WorkerId& worker) {
  bool is_read = false;
  for (const partition::Partition& part : plan.plan.partitions) {
    if (!has_tensor(part.inputs, tensor)) continue;
    if (!is_tile_of(plan, part, worker)) return false;
    is_read = true;
  }
  return is_read;
}

bool any_is_resident(const Job& job, const std::vector<cnn::Value>& tensors) {
  return std::ranges::any_of(
      tensors, [&](const cnn::Value& tensor) { return job.resident.contains(tensor.name); });
}

}  // namespace

std::set<std::string> resident_outputs(const State& s, const Job& job, std::size_t index,
                                       const Worker& worker) {
  const partition::Partition& tile = partition_of(job, index);
  if (job.summary.is_durable || is_internal(job.summary) || job.has_restarted ||
      !is_tile_of(*job.plan, tile, worker.info.id) ||
      !worker.capabilities.has(protocol::capability::kResidentOutputs)) {
    return {};
  }
  std::set<std::string> resident;
  for (const cnn::Value& output : tile.outputs) {
    const auto bytes = static_cast<std::uint64_t>(output.bytes());
    if (bytes > bus::kSmallTensorBytes && keeps_result(s, worker, bytes) &&
        bytes <= worker.info.memory_bytes / kMemoryShare &&
        is_read_only_on(*job.plan, output.name, worker.info.id)) {
      resident.insert(output.name);
    }
  }
  return resident;
}

bool has_resident_inputs(const Job& job, const partition::Partition& partition) {
  return any_is_resident(job, partition.inputs);
}

bool has_resident_outputs(const Job& job, const partition::Partition& partition) {
  return any_is_resident(job, partition.outputs);
}

}  // namespace hyps::hub
