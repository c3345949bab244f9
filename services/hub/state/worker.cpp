#include "services/hub/state/worker.hpp"

#include <algorithm>

#include "common/cluster/protocol/accelerators.hpp"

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

planning::Obstacle obstacle_to(const Worker& worker, const partition::Partition& partition) {
  using enum planning::Obstacle;
  const planning::Obstacle obstacle = planning::obstacle_to(partition, worker.device);
  if (obstacle == zone) return zone;
  if (!abilities_of(worker).holds_partitions) return none;
  const bool lacks_fusion =
      !worker.info.can(protocol::capability::kFusion) && protocol::is_fused(partition.name);
  return lacks_fusion ? nested : obstacle;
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

}  // namespace hyps::hub
