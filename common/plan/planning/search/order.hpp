// What a strategy is asked to plan, and the steps that the strategies share.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "common/plan/planning/planning.hpp"

namespace hyps::planning {

struct Order {
  const cnn::Graph& graph;
  const std::string& model_name;
  const std::vector<Device>& devices;
  partition::Objective objective;
  const Wishes& wishes;
  // within_budgets() sets these.
  std::int64_t budget = 0;  // The memory that one partition may need.
  Digest model_digest = {};
  std::shared_ptr<partition::Study> study = {};
};
using Planner = std::function<Result<partition::Plan>(const Order&)>;

// Returns -1 if no device is in the safe zone.
std::int64_t largest_safe_budget(const std::vector<Device>& devices);
// Tries the devices' budgets, smallest first, until a plan is not shredded.
Result<partition::Plan> within_budgets(Order order, const Planner& plan_within);
// Whether a layer has so many slices that a larger budget is preferable.
bool is_shredded(const partition::Plan& plan);

// Cuts the network as requested. Errors: invalid (a partition does not fit into the safe zone).
Result<partition::Plan> cut(const Order& order, partition::Request request);
// The same, with more and more partitions until they fit.
Result<partition::Plan> cut_into(const Order& order, int min_partitions);

}  // namespace hyps::planning
