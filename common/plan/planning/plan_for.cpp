// The entry point, and the table of strategies.
#include <algorithm>
#include <array>

#include "common/plan/planning/baselines/papers.hpp"
#include "common/plan/planning/search/automatic.hpp"
#include "common/plan/planning/search/share_out.hpp"
#include "common/plan/planning/stream_model.hpp"

namespace hyps::planning {

using partition::Plan;

namespace {

Result<Plan> plan_runs(const Order& order) {
  HYPS_TRY(SharedOut shared, share_out(order, order.devices, {}));
  return std::move(shared.plan);
}

struct StrategyRow {
  Strategy strategy;
  const char* name;
  Result<Plan> (*plan)(const Order&);
  bool assigns_layers = false;  // To named workers, so that it can keep to wishes.
};

constexpr auto kStrategies = std::to_array<StrategyRow>({
    {Strategy::automatic, "auto", plan_automatic},
    {Strategy::whole, "whole", plan_whole},
    {Strategy::stages, "stages", plan_stages},
    {Strategy::hyps, "hyps", plan_hyps},
    {Strategy::ftp_wst_s, "ftp-wst-s", plan_ftp_wst_s},
    {Strategy::ftp_steal_reuse, "ftp-steal-reuse", plan_ftp_steal_reuse},
    {Strategy::ftp_steal, "ftp-steal", plan_ftp_steal},
    {Strategy::ftp_share, "ftp-share", plan_ftp_share},
    {Strategy::modnn, "modnn", plan_modnn},
    {Strategy::runs, "runs", plan_runs, true},
    {Strategy::end_edge, "end-edge", plan_end_edge, true},
    {Strategy::device, "device", plan_device, true},
    {Strategy::edge, "edge", plan_edge, true},
    {Strategy::neurosurgeon, "neurosurgeon", plan_neurosurgeon, true},
    {Strategy::dads, "dads", plan_dads, true},
});

Status check_devices(const std::vector<Device>& devices) {
  if (devices.empty()) return invalid("there is no worker to plan for: start one");
  if (largest_safe_budget(devices) >= 0) return {};
  return invalid(
      "there is no worker in the safe zone, which is required for images and results: start one "
      "with zone: safe (WORKER_ZONE=safe with compose)");
}

// Where nobody wants another one.
Strategy strategy_for(partition::Objective objective, const Wishes& wishes) {
  if (!wishes.end.empty() || !wishes.edge.empty()) return Strategy::end_edge;
  const bool is_shared_out = wishes.bind() || objective == partition::Objective::bytes;
  return is_shared_out ? Strategy::runs : Strategy::automatic;
}

}  // namespace

const std::vector<std::string>& strategy_names() {
  static const auto names = [] {
    std::vector<std::string> all(kStrategies.size());
    std::ranges::transform(kStrategies, all.begin(), &StrategyRow::name);
    return all;
  }();
  return names;
}

Strategy strategy_named(const std::string& name) {
  return std::ranges::find(kStrategies, name, &StrategyRow::name)->strategy;
}

Result<double> distance_of_runs(const cnn::Graph& graph, const std::vector<Device>& devices,
                                const Wishes& wishes) {
  HYPS_CHECK(check_devices(devices));
  HYPS_TRY(const auto shared,
           share_out({graph, "any", devices, partition::Objective::latency, wishes}, devices, {}));
  return shared.above_best;
}

Result<Plan> plan_for(const cnn::Graph& graph, const std::string& model_name,
                      const std::vector<Device>& given, partition::Objective objective,
                      Strategy strategy, const Wishes& wishes) {
  HYPS_CHECK(check_devices(given));
  std::vector<Device> devices = given;
  take_map_parts(graph, devices);
  if (objective == partition::Objective::throughput) model_for_stream(graph, devices);
  const bool keeps_layers_whole =
      strategy == Strategy::automatic && graph.precision == cnn::Precision::fp16;
  if (strategy == Strategy::automatic) strategy = strategy_for(objective, wishes);
  const StrategyRow& row = *std::ranges::find(kStrategies, strategy, &StrategyRow::strategy);
  if (wishes.bind() && !row.assigns_layers) {
    return invalid(
        "pinned layers and forbidden links need a strategy that assigns layers to workers: leave "
        "out --strategy, or use runs or end-edge");
  }
  const Order order{graph, model_name, devices, objective, wishes};
  auto plan = row.plan(order);
  // Fewest bytes are moved where as little as possible is cut.
  const bool may_fall_back =
      row.assigns_layers && objective == partition::Objective::bytes && !wishes.bind();
  if (!plan && may_fall_back) return plan_whole(order);
  // Tiles and slices are computed in fp32.
  const auto is_part_of_layer = [](const auto& part) { return partition::is_sibling(part.kind); };
  if (plan && keeps_layers_whole && !row.assigns_layers &&
      std::ranges::any_of(plan->partitions, is_part_of_layer))
    return plan_whole(order);
  return plan;
}

}  // namespace hyps::planning
