#include <cmath>
#include <limits>

#include "common/plan/planning/baselines/papers.hpp"
#include "common/plan/planning/baselines/tiers.hpp"
#include "common/plan/planning/refine.hpp"
#include "common/plan/planning/search/share_out.hpp"
#include "common/plan/planning/speed.hpp"

namespace hyps::planning {

using partition::Plan;

namespace {

// The end device first.
Result<std::vector<Device>> two_tiers(const std::vector<Device>& devices, const Wishes& wishes) {
  const auto speeds = speeds_of(devices);
  const auto speed = [&](const Device& device) { return speeds.at(device.id); };
  std::size_t end = devices.size();
  if (!wishes.end.empty()) {
    HYPS_TRY(end, index_of(devices, wishes.end));
  }
  std::size_t edge = devices.size();
  if (!wishes.edge.empty()) {
    HYPS_TRY(edge, index_of(devices, wishes.edge));
  }
  for (std::size_t d = 0; d < devices.size() && wishes.end.empty(); ++d) {
    const bool may = devices[d].safe_zone && !devices[d].quarantined && d != edge;
    if (may && (end == devices.size() || speed(devices[d]) < speed(devices[end]))) end = d;
  }
  for (std::size_t d = 0; d < devices.size() && wishes.edge.empty(); ++d) {
    const bool may = !devices[d].quarantined && d != end;
    if (may && (edge == devices.size() || speed(devices[d]) > speed(devices[edge]))) edge = d;
  }
  if (end == edge || end == devices.size() || edge == devices.size()) {
    return invalid(
        "two tiers need two workers, an end device in the safe zone and an edge device: start "
        "another one, or name them with --tiers");
  }
  return std::vector<Device>{devices[end], devices[edge]};
}

// Runs of layers on the same side, each as long as its device can hold it.
std::vector<Run> runs_of(const Network& network, const Crew& crew, const OnEdge& on_edge) {
  std::vector<Run> runs;
  for (std::size_t i = 0; i < on_edge.size(); ++i) {
    const std::size_t device = on_edge[i] ? 1 : 0;
    if (!runs.empty() && runs.back().device == device) {
      const auto& stretches = network.stretches[runs.back().begin];
      const std::size_t length = i - runs.back().begin;
      if (length < stretches.size() &&
          stretches[length].memory_bytes <= crew.memory_bytes[device]) {
        ++runs.back().end;
        continue;
      }
    }
    runs.push_back({i, i + 1, device});
  }
  return runs;
}

Tiers tiers_of(const LayerSharing& sharing, const Crew& crew, std::size_t end, std::size_t edge) {
  Tiers tiers{crew.layer_s[end], crew.layer_s[edge], {}};
  const double hop_s = (crew.hop_s[end] + crew.hop_s[edge]) / 2;
  for (const auto& map : partition::maps_between(sharing.graph, sharing.layers)) {
    const double bytes = static_cast<double>(map.bytes) * sharing.parts.at(map.name);
    double there_s = bytes * crew.passing_s(end, edge);
    double back_s = bytes * crew.passing_s(edge, end);
    if (map.maker == partition::LayerMap::kInput) {  // is stored first, whoever computes then
      tiers.end_s[0] += bytes * crew.sending_s[end];
      tiers.edge_s[0] += bytes * crew.sending_s[edge];
      there_s -= bytes * crew.sending_s[end];
      back_s -= bytes * crew.sending_s[edge];
    }
    tiers.maps.push_back(
        {hop_s + there_s, hop_s + back_s, maker_of(map), {map.readers.begin(), map.readers.end()}});
  }
  return tiers;
}

Result<Runs> cut_two_tiers(const LayerSharing& sharing, OnEdge (*choose)(const Tiers&)) {
  const auto& layers = sharing.layers;
  const Network& network = sharing.network;
  const Crew& crew = sharing.crew;
  Crew able = crew;  // of which nobody is given a layer that it cannot hold
  for (std::size_t i = 0; i < layers.size(); ++i) {
    bool may = false;
    for (std::size_t d = 0; d < crew.size(); ++d) {
      const auto& stretches = network.stretches[i];
      const bool fits =
          !stretches.empty() && stretches.front().memory_bytes <= crew.memory_bytes[d];
      if (!fits) able.layer_s[d][i] = std::numeric_limits<double>::infinity();
      may |= std::isfinite(able.layer_s[d][i]);
    }
    if (!may) return why_not(sharing);
  }
  const Tiers tiers = tiers_of(sharing, able, 0, 1);
  const OnEdge on_edge = choose(tiers);
  const double sum_s = load_of(tiers, on_edge).sum_s();
  if (!std::isfinite(sum_s)) return why_not(sharing);
  return Runs{runs_of(network, crew, on_edge), sum_s, sum_s};
}

// Shares the layers out among the tiers in `range`: 0 is the end device and 1 the edge device.
Result<Plan> plan_on_tiers(const Order& order, cnn::Range range, const SharingOptions& options) {
  HYPS_TRY(const auto tiers, two_tiers(order.devices, order.wishes));
  HYPS_TRY(SharedOut shared,
           share_out(order, {tiers.begin() + range.begin, tiers.begin() + range.end}, options));
  return std::move(shared.plan);
}

Result<Plan> plan_by_cut(const Order& order, OnEdge (*choose)(const Tiers&)) {
  SharingOptions options{.slices = Slices::together};
  options.solve = [choose](const LayerSharing& sharing) { return cut_two_tiers(sharing, choose); };
  return plan_on_tiers(order, {0, 2}, options);
}

}  // namespace

// The search over segments can underestimate a cut inside a branch (README.md, "Layer segments").
// A minimum cut does not, but it ignores forbidden links and the total memory.
Result<Plan> plan_end_edge(const Order& order) {
  HYPS_TRY(Plan plan, plan_on_tiers(order, {0, 2}, {.slices = Slices::alternating}));
  if (order.objective != partition::Objective::latency || order.wishes.bind()) return plan;
  auto cut = plan_by_cut(order, least_sum);
  const auto seconds = [&](Plan any) {
    refine(order.graph, any, order.devices);
    return predict_latency_s(any, place(any, order.devices, {}, {}), order.devices, {});
  };
  return cut.ok() && seconds(*cut) < seconds(plan) ? std::move(*cut) : std::move(plan);
}

Result<Plan> plan_device(const Order& order) {
  return plan_on_tiers(order, {0, 1}, {.slices = Slices::together});
}

Result<Plan> plan_edge(const Order& order) {
  return plan_on_tiers(order, {1, 2}, {.slices = Slices::together});
}

Result<Plan> plan_neurosurgeon(const Order& order) { return plan_by_cut(order, best_single_cut); }

Result<Plan> plan_dads(const Order& order) {
  return plan_by_cut(
      order, order.objective == partition::Objective::throughput ? least_longest : least_sum);
}

}  // namespace hyps::planning
