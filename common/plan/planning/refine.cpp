#include "common/plan/planning/refine.hpp"

#include <utility>

#include "common/plan/partition/levels.hpp"
#include "common/plan/partition/partition.hpp"
#include "common/plan/partition/shortcuts.hpp"

namespace hyps::planning {

namespace {

double seconds(const partition::Plan& plan, const std::vector<Device>& devices) {
  return predict_latency_s(plan, place(plan, devices, {}, {}), devices, {});
}

}  // namespace

void refine(const cnn::Graph& graph, partition::Plan& plan, const std::vector<Device>& devices,
            partition::KnowBands known) {
  partition::add_bands(graph, plan, known);
  if (!known.ingest || !known.hub) return;
  partition::let_report_join(plan);
  partition::Plan reading = plan;
  const bool can_read = plan.objective == partition::Objective::latency && !devices.empty() &&
                        partition::let_tiles_read(graph, reading);
  if (can_read && seconds(reading, devices) < seconds(plan, devices)) plan = std::move(reading);
}

void finish(const cnn::Graph& graph, partition::Plan& plan, const std::vector<Device>& devices,
            partition::KnowBands known) {
  for (auto& one : plan.partitions) one = partition::with_float_maps(graph, std::move(one));
  // Cutting a map into bands holds it twice, which must not leave a partition without a worker.
  partition::Plan refined = plan;
  refine(graph, refined, devices, known);
  const auto unplaced = [&](const partition::Plan& any) {
    return place(any, devices, {}, {}).unplaced.size();
  };
  if (unplaced(refined) <= unplaced(plan)) plan = std::move(refined);
  partition::save_memory(graph, plan);
}

}  // namespace hyps::planning
