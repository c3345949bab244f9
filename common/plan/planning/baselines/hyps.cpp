#include "common/plan/planning/baselines/papers.hpp"

namespace hyps::planning {

using partition::Plan;

namespace {

// After each split point of HyPS' Algorithm 1: around what a device cannot hold, after pooling; and
// where the next layer would be too much.
Result<Plan> plan_by_algorithm_1(const Order& order) {
  const partition::Threshold threshold{partition::Threshold::Unit::bytes, order.budget};
  const auto layers = partition::layers_of(order.graph);
  const auto reach = partition::reach_of(order.graph, layers, threshold);
  partition::Request request;
  std::size_t begin = 0;
  for (const auto& point : partition::split_points(order.graph, layers, threshold)) {
    const std::size_t next = point.after_layer + 1;
    const bool is_split_point = point.kind != partition::SplitPoint::Kind::possible;
    if (!is_split_point && reach[begin] > next) continue;
    request.cut_after.push_back(layers[point.after_layer].name);
    begin = next;
  }
  return cut(order, std::move(request));
}

}  // namespace

Result<Plan> plan_hyps(const Order& order) { return within_budgets(order, plan_by_algorithm_1); }

}  // namespace hyps::planning
