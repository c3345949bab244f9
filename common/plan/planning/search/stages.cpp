#include "common/plan/planning/search/stages.hpp"

#include <algorithm>
#include <cmath>
#include <tuple>

#include "common/plan/planning/policy.hpp"
#include "common/plan/planning/refine.hpp"
#include "common/plan/planning/search/balance.hpp"
#include "common/plan/planning/stream.hpp"
#include "common/plan/planning/stream_model.hpp"
#include "common/plan/planning/tuning.hpp"

namespace hyps::planning {

namespace {

double bytes_of(const std::vector<cnn::Value>& values) {
  double bytes = 0;
  for (const auto& value : values) bytes += static_cast<double>(value.bytes());
  return bytes;
}

Chain chain_of(const cnn::Graph& graph, const std::vector<partition::Layer>& layers) {
  Chain chain;
  chain.cross_bytes.push_back(bytes_of(graph.inputs));
  const std::vector<double> work = work_before_nodes(graph);
  for (const auto& layer : layers) {
    chain.flops.push_back(work[static_cast<std::size_t>(layer.nodes.end)] -
                          work[static_cast<std::size_t>(layer.nodes.begin)]);
  }
  for (const auto& point : partition::split_points(graph, layers, {})) {
    chain.cross_bytes.push_back(static_cast<double>(point.bytes));
  }
  chain.cross_bytes.push_back(bytes_of(graph.outputs));
  return chain;
}

}  // namespace

std::optional<std::vector<std::string>> balanced_cuts(const cnn::Graph& graph,
                                                      const std::vector<Device>& devices,
                                                      std::int64_t budget_bytes, const Link& link) {
  const auto layers = partition::layers_of(graph);
  const auto reach =
      partition::reach_of(graph, layers, {partition::Threshold::Unit::bytes, budget_bytes});
  for (std::size_t i = 0; i < reach.size(); ++i) {
    if (reach[i] == i) return std::nullopt;
  }
  const auto speeds = speeds_of(devices);
  std::vector<Station> stations;
  for (const auto& device : devices) {
    if (device.quarantined || device.memory_bytes < budget_bytes) continue;
    stations.push_back({speeds.at(device.id), device.safe_zone, reach});
  }
  const auto stages = balance(chain_of(graph, layers), stations, link.bytes_per_second);
  if (!stages) return std::nullopt;
  std::vector<std::string> cuts;
  for (std::size_t i = 1; i < stages->begins.size(); ++i) {
    cuts.push_back(layers[stages->begins[i] - 1].name);
  }
  return cuts;
}

partition::Plan as_deployed(const Order& order, partition::Plan plan) {
  refine(order.graph, plan, order.devices);
  if (order.objective != partition::Objective::throughput) return plan;
  partition::replicate(plan, order.wishes.replication);
  elide_decoded_image(order.graph, plan, order.devices);
  return plan;
}

partition::Plan best_for_throughput(const Order& order, std::vector<partition::Plan> plans) {
  // Links that are not measured yet count as slow, and would hide how well the stages balance.
  constexpr Link kGigabit{.bytes_per_second = 125e6};
  struct Rating {
    StreamForecast forecast;
    double on_gigabit_s = 0;
  };
  std::vector<Rating> ratings;
  double least_s = HUGE_VAL;
  for (const auto& plan : plans) {
    const partition::Plan deployed = as_deployed(order, plan);
    const Placement placement = place_alone(deployed, order.devices);
    ratings.push_back({forecast_stream(deployed, placement, order.devices),
                       predict_interval_s(deployed, placement, order.devices, kGigabit)});
    least_s = std::min(least_s, ratings.back().forecast.interval_s);
  }
  const auto chosen = std::ranges::min_element(ratings, {}, [&](const Rating& one) {
    return std::tuple(one.forecast.interval_s > least_s * tuning::kWorthSmallerCheckpoints,
                      one.forecast.checkpoint_bytes, one.on_gigabit_s);
  });
  return std::move(plans[static_cast<std::size_t>(chosen - ratings.begin())]);
}

}  // namespace hyps::planning
