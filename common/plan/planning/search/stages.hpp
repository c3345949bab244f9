// For a stream of images (private to this folder): ways to cut a network into stages.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "common/plan/partition/partition.hpp"
#include "common/plan/planning/search/order.hpp"

namespace hyps::planning {

// The layers after which the network is cut so that each device has at most one V-partition and the
// busiest as little as possible to do; empty: one device alone is best. Not an answer to
// everything: nullopt where a layer must be sliced, or no device may have the ends.
std::optional<std::vector<std::string>> balanced_cuts(const cnn::Graph& graph,
                                                      const std::vector<Device>& devices,
                                                      std::int64_t budget_bytes, const Link& link);

// The plan as it would be deployed, with its shortcuts and replicas.
partition::Plan as_deployed(const Order& order, partition::Plan plan);

// Among the plans within 10 % of the shortest predicted interval, the one that writes least.
// REQUIRES: there is a plan.
partition::Plan best_for_throughput(const Order& order, std::vector<partition::Plan> plans);

}  // namespace hyps::planning
