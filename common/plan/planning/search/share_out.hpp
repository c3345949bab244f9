// Plans whose V-partitions are cut for the devices that are to have them (private to this folder).
#pragma once

#include <limits>

#include "common/plan/planning/numbers.hpp"
#include "common/plan/planning/search/order.hpp"

namespace hyps::planning {

struct LayerSharing {  // The problem that a solver gets.
  const cnn::Graph& graph;
  const std::vector<partition::Layer>& layers;
  const Network& network;
  const Crew& crew;
  const MapParts& parts;
};
// Explains why it has no solution.
Error why_not(const LayerSharing& sharing);
Result<std::size_t> index_of(const std::vector<Device>& devices, const WorkerId& id);

// Where the slices of a layer go, unless wishes bind.
enum class Slices { anywhere, alternating, together };

struct SharingOptions {
  std::int64_t max_bytes = std::numeric_limits<std::int64_t>::max();  // Of a partition.
  Slices slices = Slices::anywhere;
  std::function<Result<Runs>(const LayerSharing&)> solve = {};  // By default, best_runs().
};

struct SharedOut {
  partition::Plan plan;   // each partition with its worker
  double above_best = 0;  // of the strategies that look for the best: how much it can lack at most
};
// Errors: invalid, saying what fits nowhere, or which wish cannot be fulfilled.
Result<SharedOut> share_out(const Order& order, const std::vector<Device>& team,
                            const SharingOptions& options);

}  // namespace hyps::planning
