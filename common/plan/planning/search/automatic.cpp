#include "common/plan/planning/search/automatic.hpp"

#include <algorithm>

#include "common/plan/planning/policy.hpp"
#include "common/plan/planning/refine.hpp"
#include "common/plan/planning/search/frugal.hpp"
#include "common/plan/planning/search/share_out.hpp"
#include "common/plan/planning/search/shared_stages.hpp"
#include "common/plan/planning/search/stages.hpp"
#include "common/plan/planning/search/tiled.hpp"
#include "common/plan/planning/tuning.hpp"

namespace hyps::planning {

using partition::Objective;
using partition::Plan;

namespace {

constexpr int kMaxStagesPerDevice = 3;
constexpr int kMaxStages = 64;

int stages_for(const Order& order, int per_device) {
  return std::clamp(per_device * static_cast<int>(order.devices.size()), 1, kMaxStages);
}

// Cut for the devices that are there, if that is clearly faster. The plan names no workers, so that
// others can take over.
Plan cut_for_devices(const Order& order, Plan plan) {
  auto shared = share_out(order, order.devices, {.max_bytes = order.budget});
  if (!shared) return plan;
  for (auto& part : shared->plan.partitions) part.worker = {};
  shared->plan.threshold = plan.threshold;
  const auto seconds = [&](Plan any) {
    refine(order.graph, any, order.devices);
    return predict_latency_s(any, place(any, order.devices, {}, {}), order.devices, {});
  };
  return seconds(shared->plan) < seconds(plan) * tuning::kWorthCutting ? std::move(shared->plan)
                                                                       : std::move(plan);
}

Result<Plan> plan_for_latency(const Order& order) {
  HYPS_TRY(Plan plan, cut_into(order, 1));
  return cut_for_devices(order, with_tiles(order, std::move(plan), {}));
}

Result<Plan> plan_for_throughput(const Order& order) {
  auto candidates = shared_stage_cuts(order);
  if (auto cuts = balanced_cuts(order.graph, order.devices, order.budget, {}))
    candidates.insert(std::move(*cuts));
  std::vector<Plan> plans;
  for (const auto& cuts : candidates) {
    partition::Request request;
    request.cut_after = cuts;
    request.may_tile = false;
    if (auto plan = cut(order, std::move(request))) plans.push_back(std::move(plan).value());
  }
  std::set<int> counts{1, 2, 3, 4, 5};
  for (int each = 1; each <= kMaxStagesPerDevice; ++each) counts.insert(stages_for(order, each));
  Error problem;
  for (const int count : counts) {
    auto plan = cut_into(order, count);
    if (plan.ok()) {
      plans.push_back(std::move(plan).value());
    } else {
      problem = plan.error();
    }
  }
  if (plans.empty()) return problem;
  return best_for_throughput(order, std::move(plans));
}

// A plan that is cut to fit the smallest devices must beat the uncut network on the larger ones.
Plan or_uncut(Order order, Plan plan) {
  if (partition::is_fusable(plan) || is_shredded(plan)) return plan;
  order.budget = largest_safe_budget(order.devices);
  partition::Request in_one_piece;
  in_one_piece.may_tile = false;
  auto uncut = cut(order, std::move(in_one_piece));
  if (!uncut || !partition::is_fusable(*uncut)) return plan;
  const auto can_hold = [&](const Device& device) {
    return device.safe_zone && uncut->partitions[1].memory_bytes() <= device.memory_bytes;
  };
  if (std::ranges::count_if(order.devices, can_hold) < order.wishes.replication.replicas)
    return plan;
  const auto seconds = [&](Plan any) {
    any = as_deployed(order, std::move(any));
    return forecast_of(any, place_alone(any, order.devices), order.devices, {}).by(order.objective);
  };
  return seconds(plan) < seconds(*uncut) * tuning::kWorthCutting ? std::move(plan)
                                                                 : std::move(*uncut);
}

Result<Plan> plan_frugal(const Order& order) {
  const auto for_one_image = [&](const std::vector<Device>& some) {
    return plan_for(order.graph, order.model_name, some, Objective::latency, Strategy::whole);
  };
  HYPS_TRY(Plan plan, order.objective == Objective::memory
                          ? with_least_memory(order.devices, for_one_image)
                          : on_fewest_devices(order.devices, for_one_image));
  plan.objective = order.objective;
  return plan;
}

}  // namespace

Result<Plan> plan_automatic(const Order& order) {
  if (order.objective == Objective::memory || order.objective == Objective::devices)
    return plan_frugal(order);
  return within_budgets(order, [](const Order& within) -> Result<Plan> {
    const bool is_stream = within.objective == Objective::throughput;
    HYPS_TRY(Plan plan, is_stream ? plan_for_throughput(within) : plan_for_latency(within));
    return or_uncut(within, std::move(plan));
  });
}

Result<Plan> plan_whole(const Order& order) {
  return within_budgets(order, [](const Order& within) { return cut_into(within, 1); });
}

Result<Plan> plan_stages(const Order& order) {
  return within_budgets(
      order, [](const Order& within) { return cut_into(within, stages_for(within, 1)); });
}

}  // namespace hyps::planning
