#include "common/plan/partition/overlaps.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <numeric>
#include <utility>

#include "common/plan/partition/flow.hpp"
#include "common/plan/partition/partition.hpp"
#include "common/plan/partition/reuse_grid.hpp"
#include "common/plan/partition/slicing.hpp"

namespace hyps::partition {

namespace {

std::vector<cnn::Value> values_of(const std::vector<Overlap>& overlaps) {
  std::vector<cnn::Value> values(overlaps.size());
  std::ranges::transform(overlaps, values.begin(), &Overlap::value);
  return values;
}

Status measure(const cnn::Graph& graph, const Plan& plan, Partition& tile, Overlaps& overlaps) {
  // Each overlap is held twice, as borders and as one tensor.
  for (const auto* values : {&overlaps.gives, &overlaps.takes}) {
    for (const cnn::Value& value : *values) tile.activation_bytes += 2 * value.bytes();
  }
  if (!fits(tile.cost.parameters, tile.memory_bytes(), plan.threshold)) {
    return invalid(fmt::format(
        "tile '{}' does not fit a device together with its overlaps: use more tiles, or no reuse",
        tile.name.text));
  }
  overlaps.flops = tile.cost.flops;
  if (overlaps.takes.empty()) return {};
  HYPS_TRY(const cnn::Graph reusing, extract_reusing(graph, plan, tile));
  overlaps.flops = whole_footprint(reusing).cost.flops;
  return {};
}

}  // namespace

Status add_overlaps(const cnn::Graph& graph, Plan& plan, cnn::Range nodes) {
  ReuseGrid grid(graph, plan, nodes);
  const auto index = [](const Partition* tile) {
    return static_cast<std::size_t>(tile->slice_index);
  };
  std::vector<Partition*> tiles;
  for (Partition& part : plan.partitions) {
    if (part.kind == Kind::tile && part.nodes == nodes) tiles.push_back(&part);
  }
  // Even rows and columns come first. Within a stage, the least overlap means the fewest
  // operations.
  std::ranges::stable_sort(tiles, {}, [&](const Partition* tile) {
    return std::pair(grid.stage(index(tile)), tile->cost.flops);
  });
  int order = 0;
  for (Partition* tile : tiles) {
    Overlaps& overlaps = tile->overlaps.emplace(Overlaps{
        order++, values_of(grid.given_by(index(tile))), values_of(grid.taken_by(index(tile)))});
    HYPS_CHECK(measure(graph, plan, *tile, overlaps));
  }
  return {};
}

bool has_overlaps(const Plan& plan) {
  return std::ranges::any_of(plan.partitions,
                             [](const Partition& part) { return part.overlaps.has_value(); });
}

std::vector<std::size_t> dispatch_order(const Plan& plan) {
  std::vector<std::size_t> order(plan.partitions.size());
  std::iota(order.begin(), order.end(), 0);
  std::ranges::stable_sort(order, {}, [&](std::size_t i) {
    const Partition& part = plan.partitions[i];
    return part.overlaps
               ? std::pair(i - static_cast<std::size_t>(part.slice_index), part.overlaps->order)
               : std::pair(i, 0);
  });
  return order;
}

Partition as_task(Partition part, bool reuses) {
  if (!part.overlaps) return part;
  Overlaps& overlaps = *part.overlaps;
  part.outputs.insert(part.outputs.end(), overlaps.gives.begin(), overlaps.gives.end());
  overlaps.gives.clear();
  if (!reuses) return part;
  part.inputs.insert(part.inputs.end(), overlaps.takes.begin(), overlaps.takes.end());
  part.cost.flops = overlaps.flops;
  part.overlaps.reset();
  return part;
}

Plan as_tasks(const Plan& plan) {
  Plan tasks = plan;
  tasks.partitions.clear();
  for (const std::size_t i : dispatch_order(plan)) {
    tasks.partitions.push_back(as_task(plan.partitions[i], /*reuses=*/true));
  }
  return tasks;
}

}  // namespace hyps::partition
