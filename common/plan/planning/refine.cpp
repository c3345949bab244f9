#include "common/plan/planning/refine.hpp"

#include <algorithm>
#include <utility>

#include "common/plan/partition/levels.hpp"
#include "common/plan/partition/partition.hpp"
#include "common/plan/partition/shortcuts.hpp"
#include "common/plan/planning/policy.hpp"
#include "common/plan/planning/tuning.hpp"

namespace hyps::planning {

namespace {

double seconds(const partition::Plan& plan, const std::vector<Device>& devices) {
  return predict_latency_s(plan, place(plan, devices, {}, {}), devices, {});
}

}  // namespace

void refine(const cnn::Graph& graph, partition::Plan& plan, const std::vector<Device>& devices,
            partition::FootprintCache* cache) {
  partition::add_bands(graph, plan, partition::kBytesOfMessage, cache);
  partition::let_report_join(plan);
  partition::Plan reading = plan;
  const bool is_stream = plan.objective == partition::Objective::throughput;
  if (!is_stream && plan.objective != partition::Objective::latency) return;
  if (devices.empty() || !partition::let_tiles_read(graph, reading)) return;
  if (is_stream || seconds(reading, devices) < seconds(plan, devices)) plan = std::move(reading);
}

void elide_decoded_image(const cnn::Graph& graph, partition::Plan& plan,
                         const std::vector<Device>& devices) {
  const auto gains = [&](const Device& device) {
    return std::max(device.picture_bytes, tuning::kUsualPicture) <
           static_cast<double>(graph.inputs[0].bytes());
  };
  if (!devices.empty() && may_network_decode(devices) && std::ranges::all_of(devices, gains))
    partition::let_network_decode(graph, plan);
}

void finish(const cnn::Graph& graph, partition::Plan& plan, const std::vector<Device>& devices,
            bool may_decode) {
  for (auto& one : plan.partitions) one = partition::with_float_maps(graph, std::move(one));
  // Cutting a map into bands holds it twice, which must not leave a partition without a worker.
  partition::Plan refined = plan;
  refine(graph, refined, devices);
  const auto unplaced = [&](const partition::Plan& any) {
    return place(any, devices, {}, {}).unplaced.size();
  };
  if (unplaced(refined) <= unplaced(plan)) plan = std::move(refined);
  if (may_decode) elide_decoded_image(graph, plan, devices);
  partition::save_memory(graph, plan);
}

}  // namespace hyps::planning
