#include "common/plan/planning/search/share_out.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <cmath>

#include "common/base/units.hpp"
#include "common/plan/planning/numbers.hpp"

namespace hyps::planning {

namespace {

using partition::Layer;
using partition::Objective;
using partition::Plan;

constexpr std::size_t kMostLayersShared = 2048;  // memory and time grow with their square
constexpr double kTie = 1e-9;  // of a byte, for a second: of equally few bytes the faster way

Status add_wishes(const std::vector<Layer>& layers, const std::vector<Device>& team,
                  const Wishes& wishes, Crew& crew) {
  for (const auto& [name, worker] : wishes.pins) {
    const auto layer =
        std::find_if(layers.begin(), layers.end(),
                     [&, wanted = name](const Layer& l) { return l.name == wanted; });
    if (layer == layers.end()) return invalid(fmt::format("there is no layer '{}' to pin", name));
    HYPS_TRY(const std::size_t pinned, index_of(team, worker));
    for (std::size_t d = 0; d < team.size(); ++d) {
      const auto i = static_cast<std::size_t>(layer - layers.begin());
      if (d != pinned) crew.layer_s[d][i] = std::numeric_limits<double>::infinity();
    }
  }
  if (wishes.forbidden.empty()) return {};
  crew.forbidden.assign(team.size(), std::vector<bool>(team.size(), false));
  for (const auto& [from, to] : wishes.forbidden) {
    const auto giver = index_of(team, from);
    const auto taker = index_of(team, to);
    if (giver && taker) crew.forbidden[*giver][*taker] = true;  // else it is no link of these
  }
  return {};
}

void count_bytes_only(Crew& crew) {
  for (auto& layers : crew.layer_s) {
    for (double& layer_s : layers) layer_s *= kTie;
  }
  crew.sending_s.assign(crew.size(), 1);
  crew.arriving_s.assign(crew.size(), 1);
  for (double& hop_s : crew.hop_s) hop_s *= kTie;
}

Result<Runs> solve_best(const LayerSharing& sharing) {
  auto runs = best_runs(sharing.network, sharing.crew);
  if (!runs) return why_not(sharing);
  return std::move(*runs);
}

Result<Plan> plan_of(const cnn::Graph& graph, const std::string& model_name,
                     const std::vector<Layer>& layers, const std::vector<Device>& team,
                     const std::vector<Run>& runs, std::int64_t most_bytes) {
  partition::Request request;
  request.model_name = model_name;
  request.may_tile = false;
  request.threshold.value = most_bytes;
  for (std::size_t i = 1; i + 1 < runs.size(); ++i) {
    request.cut_after.push_back(layers[runs[i].end - 1].name);
  }
  HYPS_TRY(Plan plan, partition::make_plan(graph, request));
  for (partition::Partition& part : plan.partitions) {
    const auto run = std::find_if(runs.begin(), runs.end(), [&](const Run& any) {
      return part.nodes.end <= layers[any.end - 1].nodes.end;
    });
    part.worker = team[(run == runs.end() ? runs.back() : *run).device].id;
  }
  return plan;
}

// They run at the same time: over both tiers, or wherever `place` finds most room.
void spread_slices(Plan& plan, const std::vector<Device>& team, Slices slices) {
  for (partition::Partition& part : plan.partitions) {
    if (!partition::is_sibling(part.kind)) continue;
    const auto turn = static_cast<std::size_t>(part.slice_index) % team.size();
    part.worker = slices == Slices::alternating ? team[turn].id : WorkerId();
  }
}

}  // namespace

Result<std::size_t> index_of(const std::vector<Device>& devices, const WorkerId& id) {
  const auto found = std::find_if(devices.begin(), devices.end(),
                                  [&](const Device& device) { return device.id == id; });
  if (found != devices.end()) return static_cast<std::size_t>(found - devices.begin());
  return invalid(fmt::format("there is no worker '{}' to plan for", id.text));
}

// Of layers that no device may have as they are; else it is all of them together.
Error why_not(const LayerSharing& sharing) {
  const auto& [graph, layers, network, crew, parts] = sharing;
  std::int64_t largest = 0;
  for (const std::int64_t bytes : crew.memory_bytes) largest = std::max(largest, bytes);
  for (std::size_t i = 0; i < layers.size(); ++i) {
    bool may = false;
    bool fits = false;
    for (std::size_t d = 0; d < crew.size(); ++d) {
      const bool has_right = std::isfinite(crew.layer_s[d][i]);
      may |= has_right;
      fits |= has_right && !network.stretches[i].empty() &&
              network.stretches[i].front().memory_bytes <= crew.memory_bytes[d];
    }
    if (!may) {
      return invalid(
          fmt::format("none of these workers may run layer '{}': it is pinned to another one, or "
                      "it sees the image or result and needs a worker in the safe zone",
                      layers[i].name));
    }
    if (!fits) {
      return invalid(
          fmt::format("layer '{}' is too large for every eligible worker and cannot be sliced; the "
                      "largest has {}: try --strategy auto or whole, which may compute it in tiles",
                      layers[i].name, format_bytes(largest)));
    }
  }
  return invalid(
      fmt::format("cannot assign the model's layers: {} may have too little memory in total, or a "
                  "required link is forbidden",
                  crew.size() == 1 ? "the worker" : "the workers"));
}

Result<SharedOut> share_out(const Order& order, const std::vector<Device>& team,
                            const SharingOptions& options) {
  const cnn::Graph& graph = order.graph;
  const Objective objective = order.objective;
  const std::vector<Layer> layers = shared_layers_of(graph);
  if (layers.size() > kMostLayersShared) {
    return Error{ErrorKind::unsupported,
                 fmt::format("the model has {} layers; this strategy supports at most {}",
                             layers.size(), kMostLayersShared)};
  }
  Crew crew = crew_of(graph, layers, team, {});
  HYPS_CHECK(add_wishes(layers, team, order.wishes, crew));
  if (objective == Objective::bytes) count_bytes_only(crew);
  const std::int64_t most_bytes = std::min(
      options.max_bytes, *std::max_element(crew.memory_bytes.begin(), crew.memory_bytes.end()));
  const MapParts parts = team.front().map_parts ? *team.front().map_parts : map_parts_of(graph);
  const Network network =
      network_of(graph, layers, most_bytes, objective == Objective::bytes ? MapParts() : parts);
  const LayerSharing sharing{graph, layers, network, crew, parts};
  HYPS_TRY(const Runs runs, options.solve ? options.solve(sharing) : solve_best(sharing));
  HYPS_TRY(Plan plan, plan_of(graph, order.model_name, layers, team, runs.runs, most_bytes));
  plan.objective = objective;
  if (options.slices != Slices::together && !order.wishes.bind())
    spread_slices(plan, team, options.slices);
  return SharedOut{std::move(plan), runs.at_least_s > 0 ? runs.cost_s / runs.at_least_s - 1 : 0};
}

}  // namespace hyps::planning
