#include <fmt/format.h>

#include <algorithm>
#include <limits>
#include <optional>
#include <set>

#include "common/base/units.hpp"
#include "common/planning/copies.hpp"
#include "common/planning/frugal.hpp"
#include "common/planning/planning.hpp"
#include "common/planning/refine.hpp"
#include "common/planning/share_out.hpp"
#include "common/planning/stages.hpp"
#include "common/planning/tiled.hpp"

namespace hyps::planning {

namespace {

using partition::Plan;
using partition::Request;

constexpr int kMostSlicesForSmallDevices = 16;
constexpr int kMostStagesOfDevice = 3;
constexpr std::int64_t kNoLimit = std::numeric_limits<std::int64_t>::max();
constexpr int kMostVerticalsInStream = 64;
constexpr double kClearly = 0.92;  // of the time: a cut that gains less is not worth its hops
constexpr int kFinerTries = 3;     // twice, four times, eight times as many V-partitions

std::int64_t largest_safe_budget(const std::vector<Device>& devices) {
  std::int64_t largest = -1;
  for (const auto& device : devices) {
    if (device.safe_zone) largest = std::max(largest, device.memory_bytes);
  }
  return largest;
}

// The partition that no safe device can hold, if any.
const partition::Partition* too_large_for_safe_zone(const Plan& plan, std::int64_t safe_budget) {
  for (const auto& candidate : plan.partitions) {
    if (candidate.safe_zone && candidate.memory_bytes() > safe_budget) return &candidate;
  }
  return nullptr;
}

// What all plans of a call have in common.
struct Order {
  const cnn::Graph& graph;
  const std::string& model_name;
  const std::vector<Device>& devices;
  std::int64_t safe_budget = 0;
  partition::Objective objective = partition::Objective::latency;
  Digest model_digest;
  std::shared_ptr<partition::Study> study;
};

Result<Plan> make(const Order& order, std::int64_t budget, int min_partitions,
                  std::vector<std::string> cut_after = {}, std::vector<Request::Tiles> tiles = {}) {
  Request request;
  request.tiles = std::move(tiles);
  request.model_name = order.model_name;
  request.threshold = {partition::Threshold::Unit::bytes, budget};
  request.min_partitions = min_partitions;
  request.cut_after = std::move(cut_after);
  request.model_digest = order.model_digest;
  request.study = order.study;
  HYPS_TRY(Plan plan, partition::make_plan(order.graph, request));
  plan.objective = order.objective;
  return plan;
}

Result<Plan> plan_within(const Order& order, std::int64_t budget, int min_partitions) {
  Error problem;
  for (int attempt = 0; attempt <= kFinerTries; ++attempt) {
    HYPS_TRY(Plan plan, make(order, budget, min_partitions << attempt));
    const auto* too_large = too_large_for_safe_zone(plan, order.safe_budget);
    if (too_large == nullptr) return plan;
    problem = invalid(fmt::format(
        "partition '{}' needs {} in the safe zone and the largest worker there has {}: give a "
        "safe-zone worker more memory",
        too_large->name.text, format_bytes(too_large->memory_bytes()),
        format_bytes(order.safe_budget)));
  }
  return problem;
}

int stages_of(const std::vector<Device>& devices) {
  return std::clamp(static_cast<int>(devices.size()), 1, kMostVerticalsInStream);
}

// After each split point of HyPS' Algorithm 1: around what a device cannot hold, after pooling; and
// where the next layer would be too much.
Result<Plan> plan_by_algorithm_1(const Order& order, std::int64_t budget) {
  const partition::Threshold threshold{partition::Threshold::Unit::bytes, budget};
  const auto layers = partition::layers_of(order.graph);
  const auto reach = partition::reach_of(order.graph, layers, threshold);
  std::vector<std::string> cuts;
  std::size_t begin = 0;
  for (const auto& point : partition::split_points(order.graph, layers, threshold)) {
    const std::size_t next = point.after_layer + 1;
    const bool is_split_point = point.kind != partition::SplitPoint::Kind::possible;
    if (!is_split_point && reach[begin] > next) continue;
    cuts.push_back(layers[point.after_layer].name);
    begin = next;
  }
  HYPS_TRY(Plan plan, make(order, budget, 1, std::move(cuts)));
  if (too_large_for_safe_zone(plan, order.safe_budget) == nullptr) return plan;
  return invalid("a partition between two split points does not fit into the safe zone");
}

// Cut for who is there, where that answers clearly sooner. Workers are not named: others can take
// over, and managers and hubs of 0.1.0 know nothing of it.
Plan cut_for_devices(const Order& order, std::int64_t budget, Plan plan) {
  auto shared = share_out(order.graph, order.model_name, order.devices, order.objective,
                          Strategy::runs, {}, budget);
  if (!shared) return plan;
  for (auto& part : shared->plan.partitions) part.worker = {};
  shared->plan.threshold = plan.threshold;
  const auto seconds = [&](Plan any) {
    refine(order.graph, any, order.devices);
    return predict_latency_s(any, place(any, order.devices, {}, {}), order.devices, {});
  };
  return seconds(shared->plan) < seconds(plan) * kClearly ? std::move(shared->plan)
                                                          : std::move(plan);
}

Result<Plan> plan_for_latency(const Order& order, std::int64_t budget, Strategy strategy) {
  if (strategy == Strategy::hyps) return plan_by_algorithm_1(order, budget);
  const bool in_stages = strategy == Strategy::stages;
  HYPS_TRY(Plan plan, plan_within(order, budget, in_stages ? stages_of(order.devices) : 1));
  if (in_stages || strategy == Strategy::whole) return plan;
  const auto with_tiles = [&](const std::vector<Request::Tiles>& groups) -> Result<Plan> {
    HYPS_TRY(Plan tiled, make(order, budget, 1, {}, groups));
    if (too_large_for_safe_zone(tiled, order.safe_budget) == nullptr) return tiled;
    return invalid("a tile does not fit into the safe zone");
  };
  plan = fastest_for_latency(order.graph, order.devices, std::move(plan), with_tiles, strategy);
  const bool tiled = std::any_of(plan.partitions.begin(), plan.partitions.end(),
                                 [](const auto& p) { return p.kind == partition::Kind::tile; });
  if (strategy == Strategy::automatic) return cut_for_devices(order, budget, std::move(plan));
  if (tiled) return plan;
  return invalid("none of its layers can be computed in tiles by two workers or more");
}

// One V-partition a device, and several, which may be dealt out more evenly.
Result<Plan> plan_for_throughput(const Order& order, std::int64_t budget) {
  const Link link;
  std::vector<Plan> plans;
  if (const auto cuts = balanced_cuts(order.graph, order.devices, budget, link)) {
    auto plan = make(order, budget, 1, *cuts);
    const bool fits = plan.ok() && too_large_for_safe_zone(*plan, order.safe_budget) == nullptr;
    if (fits) plans.push_back(std::move(plan).value());
  }
  Error problem;
  const int devices = static_cast<int>(order.devices.size());
  for (int each = 0; each <= kMostStagesOfDevice; ++each) {
    auto plan = plan_within(order, budget, std::clamp(each * devices, 1, kMostVerticalsInStream));
    if (plan.ok()) {
      plans.push_back(std::move(plan).value());
    } else {
      problem = plan.error();
    }
  }
  if (plans.empty()) return problem;
  return best_for_throughput(std::move(plans), order.devices, link);
}

// A plan that is cut to fit the smallest devices must beat the uncut network on the larger ones.
Plan or_uncut(const Order& order, Plan plan, int replicas) {
  if (partition::is_fusable(plan)) return plan;
  auto uncut = make(order, order.safe_budget, 1);
  if (!uncut || !partition::is_fusable(*uncut)) return plan;
  const auto can_hold = [&](const Device& device) {
    return device.safe_zone && uncut->partitions[1].memory_bytes() <= device.memory_bytes;
  };
  if (std::ranges::count_if(order.devices, can_hold) < replicas) return plan;
  const auto seconds = [&](Plan any) {
    refine(order.graph, any, order.devices);
    return forecast_of(any, place_automatic(any, order.devices), order.devices, {})
        .by(order.objective);
  };
  return seconds(plan) < seconds(*uncut) * kClearly ? std::move(plan) : std::move(*uncut);
}

Status check_devices(const std::vector<Device>& devices) {
  if (devices.empty()) return invalid("there is no worker to plan for: start one");
  if (largest_safe_budget(devices) >= 0) return {};
  return invalid(
      "there is no worker in the safe zone, which is required for images and results: start one "
      "with zone: safe");
}

// Where nobody wants another one.
Strategy strategy_for(partition::Objective objective, const Wishes& wishes) {
  if (!wishes.end.empty() || !wishes.edge.empty()) return Strategy::end_edge;
  const bool is_shared_out = wishes.bind() || objective == partition::Objective::bytes;
  return is_shared_out ? Strategy::runs : Strategy::automatic;
}

int most_slices(const Plan& plan) {
  int most = 1;
  for (const auto& part : plan.partitions) most = std::max(most, part.slice_count);
  return most;
}

}  // namespace

const std::vector<std::string>& strategy_names() {
  static const std::vector<std::string> names{
      "auto", "whole",    "stages", "hyps", "ftp-steal-reuse", "ftp-steal", "ftp-share", "modnn",
      "runs", "end-edge", "device", "edge", "neurosurgeon",    "dads"};
  return names;
}

Strategy strategy_named(const std::string& name) {
  const auto& names = strategy_names();
  return static_cast<Strategy>(std::find(names.begin(), names.end(), name) - names.begin());
}

Result<double> distance_of_runs(const cnn::Graph& graph, const std::vector<Device>& devices,
                                const Wishes& wishes) {
  HYPS_CHECK(check_devices(devices));
  HYPS_TRY(const auto shared, share_out(graph, "any", devices, partition::Objective::latency,
                                        Strategy::runs, wishes, kNoLimit));
  return shared.above_best;
}

Result<Plan> plan_for(const cnn::Graph& graph, const std::string& model_name,
                      const std::vector<Device>& given, partition::Objective objective,
                      Strategy strategy, const Wishes& wishes) {
  HYPS_CHECK(check_devices(given));
  std::vector<Device> devices = given;
  take_map_parts(graph, devices);
  if (strategy == Strategy::automatic) strategy = strategy_for(objective, wishes);
  if (shares_out(strategy)) {
    auto shared = share_out(graph, model_name, devices, objective, strategy, wishes, kNoLimit);
    if (shared) return std::move(shared->plan);
    // Fewest bytes are moved where as little as possible is cut.
    if (objective != partition::Objective::bytes || wishes.bind()) return shared.error();
    strategy = Strategy::whole;
  }
  if (wishes.bind()) {
    return invalid(
        "pinned layers and forbidden links need a strategy that assigns layers to workers: leave "
        "out --strategy, or use runs or end-edge");
  }
  const auto for_one_image = [&](const std::vector<Device>& some) {
    return plan_for(graph, model_name, some, partition::Objective::latency, Strategy::whole);
  };
  const bool is_frugal =
      strategy == Strategy::automatic &&
      (objective == partition::Objective::memory || objective == partition::Objective::devices);
  if (is_frugal) {
    auto plan = objective == partition::Objective::memory
                    ? with_least_memory(devices, for_one_image)
                    : on_fewest_devices(devices, for_one_image);
    if (plan) plan->objective = objective;
    return plan;
  }
  const std::int64_t safe_budget = largest_safe_budget(devices);
  std::set<std::int64_t> budgets;
  for (const auto& device : devices) budgets.insert(std::max<std::int64_t>(device.memory_bytes, 1));
  const Order order{graph,
                    model_name,
                    devices,
                    safe_budget,
                    objective,
                    partition::digest_of(graph),
                    partition::study_of(graph)};
  std::optional<Plan> shredded;
  Error problem;
  for (const std::int64_t budget : budgets) {
    const bool in_stream =
        objective == partition::Objective::throughput && strategy == Strategy::automatic;
    auto plan =
        in_stream ? plan_for_throughput(order, budget) : plan_for_latency(order, budget, strategy);
    if (!plan.ok()) {
      problem = plan.error();
    } else if (most_slices(*plan) <= kMostSlicesForSmallDevices) {
      if (strategy != Strategy::automatic) return plan;
      return or_uncut(order, std::move(*plan), wishes.replicas);
    } else if (!shredded) {
      shredded = std::move(plan).value();
    }
  }
  if (shredded) return std::move(*shredded);
  return problem;
}

}  // namespace hyps::planning
