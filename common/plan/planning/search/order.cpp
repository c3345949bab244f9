#include "common/plan/planning/search/order.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <set>

#include "common/base/units.hpp"

namespace hyps::planning {

using partition::Plan;

std::int64_t largest_safe_budget(const std::vector<Device>& devices) {
  std::int64_t largest = -1;
  for (const auto& device : devices) {
    if (device.safe_zone) largest = std::max(largest, device.memory_bytes);
  }
  return largest;
}

bool is_shredded(const Plan& plan) {
  constexpr int kMaxSlices = 16;
  return std::ranges::any_of(plan.partitions,
                             [](const auto& part) { return part.slice_count > kMaxSlices; });
}

Result<Plan> within_budgets(Order order, const Planner& plan_within) {
  order.model_digest = partition::digest_of(order.graph);
  order.study = partition::study_of(order.graph);
  std::set<std::int64_t> budgets;
  for (const auto& device : order.devices)
    budgets.insert(std::max<std::int64_t>(device.memory_bytes, 1));
  std::optional<Plan> shredded;
  Error problem;
  for (const std::int64_t budget : budgets) {
    order.budget = budget;
    auto plan = plan_within(order);
    if (!plan.ok()) {
      problem = plan.error();
    } else if (!is_shredded(*plan)) {
      return plan;
    } else if (!shredded) {
      shredded = std::move(plan).value();
    }
  }
  if (shredded) return std::move(*shredded);
  return problem;
}

namespace {

Result<Plan> cut_anyhow(const Order& order, partition::Request request) {
  request.model_name = order.model_name;
  request.threshold = {partition::Threshold::Unit::bytes, order.budget};
  request.model_digest = order.model_digest;
  request.study = order.study;
  HYPS_TRY(Plan plan, partition::make_plan(order.graph, request));
  plan.objective = order.objective;
  return plan;
}

Status check_safe_zone(const Order& order, const Plan& plan) {
  const std::int64_t budget = largest_safe_budget(order.devices);
  for (const auto& part : plan.partitions) {
    if (!part.safe_zone || part.memory_bytes() <= budget) continue;
    return invalid(fmt::format(
        "partition '{}' needs {} in the safe zone and the largest worker there has {}: give a "
        "safe-zone worker more memory",
        part.name.text, format_bytes(part.memory_bytes()), format_bytes(budget)));
  }
  return {};
}

}  // namespace

Result<Plan> cut(const Order& order, partition::Request request) {
  HYPS_TRY(Plan plan, cut_anyhow(order, std::move(request)));
  HYPS_CHECK(check_safe_zone(order, plan));
  return plan;
}

Result<Plan> cut_into(const Order& order, int min_partitions) {
  constexpr int kMaxDoublings = 3;
  Status fits;
  for (int doublings = 0; doublings <= kMaxDoublings; ++doublings) {
    partition::Request request;
    request.min_partitions = min_partitions << doublings;
    HYPS_TRY(Plan plan, cut_anyhow(order, std::move(request)));
    fits = check_safe_zone(order, plan);
    if (fits.ok()) return plan;
  }
  return fits.error();
}

}  // namespace hyps::planning
