#include "services/hub/state/worker.hpp"

#include <algorithm>

#include "common/cluster/protocol/accelerators.hpp"
#include "common/plan/partition/regions.hpp"

namespace hyps::hub {

bool is_accelerator(const Worker& worker) { return worker.info.isa == protocol::kAcceleratorIsa; }

bool reports(const Worker& worker, protocol::ProblemCode code) {
  return worker.online &&
         std::ranges::count(worker.problems, code, &protocol::WorkerProblem::code) > 0;
}

Abilities abilities_of(const Worker& worker) {
  const bool is_device = !is_accelerator(worker);
  return {is_device, is_device, is_device, !is_device};
}

bool may_see(const protocol::WorkerInfo& worker, const partition::Partition& partition) {
  return worker.safe_zone || !partition.safe_zone;
}

bool knows_how(const Worker& worker, const partition::Partition& partition) {
  if (partition.name.text.find('+') != std::string::npos) {
    return worker.capabilities.has(protocol::capability::kFusion);
  }
  if (partition::uses_regions(partition)) {
    return worker.capabilities.has(protocol::capability::kRegions);
  }
  return worker.capabilities.has(protocol::capability::kPicture) ||
         !partition::has_picture(partition);
}

bool may_run(const Worker& worker, const partition::Partition& partition) {
  if (!abilities_of(worker).holds_partitions) return may_see(worker.info, partition);
  return may_see(worker.info, partition) && knows_how(worker, partition) &&
         static_cast<std::uint64_t>(partition.memory_bytes()) <= worker.info.memory_bytes;
}

bool has_loaded(const Worker& worker, const PlanId& plan, const PartitionName& partition) {
  return std::ranges::all_of(protocol::stages_of(partition), [&](const PartitionName& stage) {
    return std::ranges::count(worker.loaded, PartitionName(plan.text + "/" + stage.text)) > 0;
  });
}

bool lacks_bundle(const Worker& worker, const PlanState& plan, const PartitionName& partition) {
  const auto is_lacking = [&](const auto& file) { return worker.lacks.contains(file.digest); };
  return !worker.lacks.empty() && std::ranges::any_of(plan.bundles, [&](const auto& bundle) {
    return std::ranges::count(protocol::stages_of(partition), bundle.partition) > 0 &&
           std::ranges::any_of(bundle.files, is_lacking);
  });
}

bool may_read(const Worker& worker, const Digest& file) {
  return worker.assigned && std::ranges::any_of(worker.assigned->partitions, [&](const auto& part) {
           return std::ranges::count(part.files, file, &protocol::FileRef::digest) > 0;
         });
}

std::optional<Milliseconds> failed_at(const Worker& worker, const PartitionKey& partition,
                                      Milliseconds now) {
  const Milliseconds* at = lookup(worker.failed_at, partition);
  return at != nullptr && now - *at < kFailureMemory ? std::optional(*at) : std::nullopt;
}

}  // namespace hyps::hub
