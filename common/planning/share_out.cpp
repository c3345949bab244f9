#include "common/planning/share_out.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <cmath>
#include <limits>

#include "common/base/units.hpp"
#include "common/planning/numbers.hpp"
#include "common/planning/speed.hpp"

namespace hyps::planning {

namespace {

using partition::Layer;
using partition::Objective;
using partition::Plan;

constexpr std::size_t kMostLayersShared = 2048;  // memory and time grow with their square
constexpr double kTie = 1e-9;  // of a byte, for a second: of equally few bytes the faster way

Result<std::size_t> index_of(const std::vector<Device>& devices, const WorkerId& id) {
  const auto found = std::find_if(devices.begin(), devices.end(),
                                  [&](const Device& device) { return device.id == id; });
  if (found != devices.end()) return static_cast<std::size_t>(found - devices.begin());
  return invalid(fmt::format("there is no worker '{}' to plan for", id.text));
}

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

Result<std::vector<Device>> team_of(const std::vector<Device>& devices, Strategy strategy,
                                    const Wishes& wishes) {
  if (strategy == Strategy::runs) return devices;
  HYPS_TRY(const auto tiers, two_tiers(devices, wishes));
  if (strategy == Strategy::device) return std::vector<Device>{tiers[0]};
  if (strategy == Strategy::edge) return std::vector<Device>{tiers[1]};
  return tiers;
}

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

// Of layers that no device may have as they are; else it is all of them together.
Error why_not(const std::vector<Layer>& layers, const Network& network, const Crew& crew) {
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

Result<Runs> runs_by(Strategy strategy, Objective objective, const cnn::Graph& graph,
                     const std::vector<Layer>& layers, const Network& network, const Crew& crew) {
  if (strategy != Strategy::neurosurgeon && strategy != Strategy::dads) {
    auto runs = best_runs(network, crew);
    if (!runs) return why_not(layers, network, crew);
    return std::move(*runs);
  }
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
    if (!may) return why_not(layers, network, crew);
  }
  const Tiers tiers = tiers_of(graph, layers, able, 0, 1);
  const bool is_stream = objective == Objective::throughput;
  const OnEdge on_edge = strategy == Strategy::neurosurgeon ? best_single_cut(tiers)
                         : is_stream                        ? least_longest(tiers)
                                                            : least_sum(tiers);
  const double sum_s = load_of(tiers, on_edge).sum_s();
  if (!std::isfinite(sum_s)) return why_not(layers, network, crew);
  return Runs{runs_of(network, crew, on_edge), sum_s, sum_s};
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
void spread_slices(Plan& plan, const std::vector<Device>& team, Strategy strategy) {
  for (partition::Partition& part : plan.partitions) {
    if (!partition::is_sibling(part.kind)) continue;
    const auto turn = static_cast<std::size_t>(part.slice_index) % team.size();
    part.worker = strategy == Strategy::end_edge ? team[turn].id : WorkerId();
  }
}

}  // namespace

bool shares_out(Strategy strategy) { return strategy >= Strategy::runs; }

Result<SharedOut> share_out(const cnn::Graph& graph, const std::string& model_name,
                            const std::vector<Device>& devices, Objective objective,
                            Strategy strategy, const Wishes& wishes, std::int64_t most_bytes) {
  const std::vector<Layer> layers = shared_layers_of(graph);
  if (layers.size() > kMostLayersShared) {
    return Error{ErrorKind::unsupported,
                 fmt::format("the model has {} layers; this strategy supports at most {}",
                             layers.size(), kMostLayersShared)};
  }
  HYPS_TRY(const auto team, team_of(devices, strategy, wishes));
  Crew crew = crew_of(graph, layers, team, {});
  HYPS_CHECK(add_wishes(layers, team, wishes, crew));
  if (objective == Objective::bytes) count_bytes_only(crew);
  most_bytes =
      std::min(most_bytes, *std::max_element(crew.memory_bytes.begin(), crew.memory_bytes.end()));
  const Maps maps = objective == Objective::bytes ? Maps::whole : Maps::on_their_way;
  const Network network = network_of(graph, layers, most_bytes, maps);
  HYPS_TRY(const Runs runs, runs_by(strategy, objective, graph, layers, network, crew));
  HYPS_TRY(Plan plan, plan_of(graph, model_name, layers, team, runs.runs, most_bytes));
  plan.objective = objective;
  const bool looks_for_best = strategy == Strategy::runs || strategy == Strategy::end_edge;
  if (looks_for_best && !wishes.bind()) spread_slices(plan, team, strategy);
  return SharedOut{std::move(plan), runs.at_least_s > 0 ? runs.cost_s / runs.at_least_s - 1 : 0};
}

}  // namespace hyps::planning
