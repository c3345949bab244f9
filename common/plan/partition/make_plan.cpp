#include <fmt/format.h>

#include <algorithm>

#include "common/model/cnn/limits.hpp"
#include "common/plan/partition/assembly.hpp"
#include "common/plan/partition/cutting.hpp"
#include "common/plan/partition/divisions.hpp"
#include "common/plan/partition/overlaps.hpp"
#include "common/plan/partition/partition.hpp"

namespace hyps::partition {

namespace {

Status check_graph(const cnn::Graph& graph, const Flow& flow) {
  if (graph.inputs.empty()) {
    return invalid(
        "all of the model's inputs are constant, so every job would have the same result; leave "
        "one input variable");
  }
  if (graph.nodes.empty() || graph.outputs.empty()) {
    return invalid("the model computes nothing: it has no nodes or no outputs");
  }
  for (const auto& output : graph.outputs) {
    if (flow.is_value(output.name)) continue;
    return invalid(fmt::format("the model's output '{}' is a constant", output.name));
  }
  for (const auto& node : graph.nodes) {
    const bool useful =
        std::any_of(node.outputs.begin(), node.outputs.end(), [&](const auto& name) {
          if (name.empty()) return false;
          const auto& value = flow.tracked(flow.id_of(name));
          return value.output || value.last_use != Flow::kNever;
        });
    if (!useful) return invalid(fmt::format("no output needs node '{}': remove it", node.name));
  }
  return {};
}

Status check_request(const Request& request) {
  if (!is_valid_name(request.model_name)) {
    return invalid(fmt::format("'{}' is not a valid model name: use 1 to 64 of A-Z a-z 0-9 . _ -",
                               request.model_name));
  }
  if (request.min_partitions > kMaxMinimum) {
    return invalid(fmt::format("a minimum of {} V-partitions is too high; the limit is {}",
                               request.min_partitions, kMaxMinimum));
  }
  return {};
}

// The stretches of nodes between the sliced layers, in order; one more than there are of those.
std::vector<cnn::Range> stretches(const cnn::Graph& graph, const std::vector<Division>& sliced) {
  std::vector<cnn::Range> ranges;
  std::int64_t begin = 0;
  for (const auto& layer : sliced) {
    ranges.push_back({begin, layer.run.nodes.begin});
    begin = layer.run.nodes.end;
  }
  ranges.push_back({begin, static_cast<std::int64_t>(graph.nodes.size())});
  return ranges;
}

std::vector<Unit> units_in(const std::vector<Layer>& layers, cnn::Range stretch) {
  std::vector<Unit> units;
  for (std::size_t i = 0; i < layers.size(); ++i) {
    const cnn::Range nodes{std::max(layers[i].nodes.begin, stretch.begin),
                           std::min(layers[i].nodes.end, stretch.end)};
    if (nodes.size() > 0) units.push_back({nodes, i, nodes.end == layers[i].nodes.end});
  }
  return units;
}

std::vector<Cutter> make_cutters(const cnn::Graph& graph, const Flow& flow,
                                 const std::vector<Layer>& layers,
                                 const std::vector<Division>& sliced, const Threshold& threshold,
                                 const std::vector<SplitPoint>& points) {
  std::vector<Cutter> cutters;
  const auto ranges = stretches(graph, sliced);
  for (std::size_t i = 0; i < ranges.size(); ++i) {
    std::vector<Unit> units = units_in(layers, ranges[i]);
    int joined = -1;
    const bool taken_in_slices = i < sliced.size() && sliced[i].joined >= 0;
    if (i > 0 && !taken_in_slices) {
      const Division& before = sliced[i - 1];
      joined = flow.id_of(before.run.result(graph));
      const std::int64_t at = before.run.nodes.end;
      units.insert(units.begin(), Unit{{at, at}, before.layer, false});
    }
    cutters.emplace_back(flow, std::move(units), joined, threshold, points);
  }
  return cutters;
}

Error unit_error(const Flow& flow, const std::vector<Layer>& layers, const Cutter& cutter,
                 std::size_t begin, std::size_t end, const Threshold& threshold) {
  const Sweep sweep =
      sweep_over(flow, cutter.nodes_of(begin, end), begin == 0 ? cutter.joined() : -1);
  const std::int64_t memory = sweep.cost().weight_bytes + sweep.activation_bytes();
  const std::string need =
      amount(amount_of(sweep.cost().parameters, memory, threshold.unit), threshold.unit);
  const std::string have = amount(threshold.value, threshold.unit);
  const std::string first = layers[cutter.units()[begin].layer].name;
  const std::string last = layers[cutter.units()[end - 1].layer].name;
  if (end - begin > 1) {
    return invalid(
        fmt::format("layers '{}' to '{}' together need {} and a device has {}: cut "
                    "between them, or use larger devices",
                    first, last, need, have));
  }
  return invalid(
      fmt::format("joining the slices of layer '{}' and running its unsliced nodes needs {} and a "
                  "device has {}: use larger devices",
                  first, need, have));
}

// How many V-partitions each stretch is cut into: the fewest, then one more where the heaviest is.
std::vector<std::size_t> share_out(std::vector<Cutter>& cutters, int min_partitions) {
  std::vector<std::size_t> counts;
  std::size_t total = 0;
  for (const auto& cutter : cutters) {
    counts.push_back(cutter.least_count());
    total += counts.back();
  }
  while (total < static_cast<std::size_t>(std::max(0, min_partitions))) {
    std::size_t chosen = cutters.size();
    std::int64_t heaviest = -1;
    for (std::size_t i = 0; i < cutters.size(); ++i) {
      if (counts[i] >= cutters[i].size()) continue;
      const std::int64_t flops = cutters[i].balanced_flops(counts[i]);
      if (flops > heaviest) {
        heaviest = flops;
        chosen = i;
      }
    }
    if (chosen == cutters.size()) break;
    ++counts[chosen];
    ++total;
  }
  return counts;
}

// Unit indices at which the partitions of each stretch begin.
using Cuts = std::vector<std::vector<std::size_t>>;

Cuts choose_cuts(std::vector<Cutter>& cutters, int min_partitions) {
  std::vector<std::size_t> least;
  least.reserve(cutters.size());
  for (const auto& cutter : cutters) least.push_back(cutter.least_count());
  const std::vector<std::size_t> counts = share_out(cutters, min_partitions);
  Cuts cuts;
  for (std::size_t i = 0; i < cutters.size(); ++i) {
    cuts.push_back(cutters[i].cut(counts[i], counts[i] > least[i]));
  }
  return cuts;
}

std::vector<bool> marked_layers(const std::vector<Layer>& layers,
                                const std::vector<std::string>& names) {
  std::vector<bool> marked;
  for (const Layer& layer : layers) {
    marked.push_back(std::find(names.begin(), names.end(), layer.name) != names.end());
  }
  return marked;
}

Result<Cuts> given_cuts(const Flow& flow, const std::vector<Layer>& layers,
                        const std::vector<Cutter>& cutters, const Request& request) {
  const std::vector<bool> marked = marked_layers(layers, request.cut_after);
  Cuts cuts;
  for (const auto& cutter : cutters) {
    std::vector<std::size_t> begins;
    for (std::size_t i = 0; i < cutter.size(); ++i) {
      const Unit* before = i == 0 ? nullptr : &cutter.units()[i - 1];
      if (before == nullptr || (before->ends_layer && marked[before->layer])) begins.push_back(i);
    }
    for (std::size_t i = 0; i < begins.size(); ++i) {
      const std::size_t end = i + 1 < begins.size() ? begins[i + 1] : cutter.size();
      if (cutter.fits(begins[i], end)) continue;
      return unit_error(flow, layers, cutter, begins[i], end, request.threshold);
    }
    cuts.push_back(std::move(begins));
  }
  return cuts;
}

Status add_requested_overlaps(const cnn::Graph& graph, const std::vector<Layer>& layers,
                              const Request& request, Plan& plan) {
  const auto nodes_of = [&](const std::string& name) {
    return std::ranges::find(layers, name, &Layer::name)->nodes;
  };
  for (const Request::Tiles& tiles : request.tiles) {
    if (tiles.reuse)
      HYPS_CHECK(
          add_overlaps(graph, plan, {nodes_of(tiles.first).begin, nodes_of(tiles.last).end}));
  }
  return {};
}

Result<Plan> plan_around(const cnn::Graph& graph, const Flow& flow,
                         const std::vector<Layer>& layers, const std::vector<Division>& sliced,
                         const Request& request) {
  const std::vector<SplitPoint> points = split_points(flow, layers, request.threshold);
  std::vector<Cutter> cutters =
      make_cutters(graph, flow, layers, sliced, request.threshold, points);
  for (const auto& cutter : cutters) {
    if (const auto unit = cutter.unit_too_large()) {
      return unit_error(flow, layers, cutter, *unit, *unit + 1, request.threshold);
    }
  }
  Cuts cuts;
  if (request.cut_after.empty()) {
    cuts = choose_cuts(cutters, request.min_partitions);
  } else {
    HYPS_TRY(cuts, given_cuts(flow, layers, cutters, request));
  }
  Assembly assembly(graph, flow, layers, sliced);
  for (std::size_t i = 0; i < cutters.size(); ++i) {
    for (std::size_t k = 0; k < cuts[i].size(); ++k) {
      const std::size_t end = k + 1 < cuts[i].size() ? cuts[i][k + 1] : cutters[i].size();
      assembly.add_vertical(cutters[i].nodes_of(cuts[i][k], end),
                            k == 0 ? cutters[i].joined() : -1);
    }
    if (i < sliced.size()) assembly.add_siblings(sliced[i]);
  }
  HYPS_TRY(Plan plan, assembly.finish(request));
  HYPS_CHECK(add_requested_overlaps(graph, layers, request, plan));
  return plan;
}

bool has_tiles(const std::vector<Division>& divisions) {
  return std::any_of(divisions.begin(), divisions.end(),
                     [](const Division& division) { return division.kind == Kind::tile; });
}

// The maps that the request has made in grids.
std::vector<std::string> grids_in(const cnn::Graph& graph, const std::vector<Layer>& layers,
                                  const Request& request) {
  std::vector<std::string> values;
  for (const Request::Tiles& tiles : request.tiles) {
    const auto last = std::find_if(layers.begin(), layers.end(),
                                   [&](const Layer& layer) { return layer.name == tiles.last; });
    if (tiles.columns < 2 || last == layers.end()) continue;
    values.push_back(graph.nodes[static_cast<std::size_t>(last->nodes.end - 1)].outputs[0]);
  }
  return values;
}

// Every output of a partition is sent to the hub, and checkpointed there.
std::int64_t written_bytes(const Plan& plan) {
  std::int64_t bytes = 0;
  for (const Partition& part : plan.partitions) {
    for (const cnn::Value& output : part.outputs) bytes += output.bytes();
  }
  return bytes;
}

std::int64_t total_flops(const Plan& plan) {
  std::int64_t flops = 0;
  for (const Partition& part : plan.partitions) flops = cnn::capped_sum(flops, part.cost.flops);
  return flops;
}

Result<Plan> plan_with_group(const cnn::Graph& graph, Request request, const Layer& first,
                             const Layer& last) {
  Result<Plan> plan = Error();
  for (const int count : {2, 3, 4, 6, 8}) {
    request.tiles = {{first.name, last.name, count}};
    plan = make_plan(graph, request);
    if (plan.ok()) break;
  }
  return plan;
}

// Short groups of tiles write the large feature maps between them. One long group that ends at a
// small map replaces them if it writes a third less, and computes at most a tenth more.
Plan with_fewer_writes(const cnn::Graph& graph, const Flow& flow, const std::vector<Layer>& layers,
                       Request request, Plan plan) {
  const std::int64_t begin =
      std::ranges::find(plan.partitions, Kind::tile, &Partition::kind)->nodes.begin;
  const Layer& first =
      *std::ranges::find_if(layers, [&](const Layer& layer) { return layer.nodes.end > begin; });
  const std::int64_t max_flops = total_flops(plan) + total_flops(plan) / 10;
  std::int64_t max_bytes = written_bytes(plan) / 3 * 2;
  std::int64_t smallest = request.threshold.value / 2;
  request.model_digest = plan.model_digest;
  for (const SplitPoint& point : split_points(flow, layers, {})) {
    const Layer& last = layers[point.after_layer];
    if (last.nodes.end <= begin || point.tensors.size() != 1 || point.bytes >= smallest) continue;
    if (sweep_over(flow, {first.nodes.begin, last.nodes.end}).cost().weight_bytes >
        request.threshold.value / 2)
      break;
    smallest = point.bytes;
    auto other = plan_with_group(graph, request, first, last);
    if (!other || total_flops(*other) > max_flops || written_bytes(*other) >= max_bytes) continue;
    plan = std::move(*other);
    max_bytes = written_bytes(plan);
  }
  return plan;
}

}  // namespace

class Study {
 public:
  explicit Study(const cnn::Graph& graph) : flow(graph) {}

  Flow flow;
  std::vector<Layer> layers;  // none: the graph was not checked yet
};

std::shared_ptr<Study> study_of(const cnn::Graph& graph) { return std::make_shared<Study>(graph); }

Result<Plan> make_plan(const cnn::Graph& graph, const Request& request) {
  HYPS_CHECK(check_request(request));
  const std::shared_ptr<Study> study = request.study ? request.study : study_of(graph);
  Flow& flow = study->flow;
  if (study->layers.empty()) {
    HYPS_CHECK(check_graph(graph, flow));
    study->layers = layers_of(graph, flow);
  }
  const std::vector<Layer>& layers = study->layers;
  flow.note_grids(grids_in(graph, layers, request));
  if (layers.size() > kMaxLayers) {
    return Error{ErrorKind::unsupported, fmt::format("the model has {} layers; the limit is {}",
                                                     layers.size(), kMaxLayers)};
  }
  auto divisions = choose_divisions(graph, flow, layers, request);
  const bool tiled_unasked = divisions.ok() && request.tiles.empty() && has_tiles(*divisions);
  if (divisions.ok()) {
    auto plan = plan_around(graph, flow, layers, *divisions, request);
    if (!tiled_unasked) return plan;
    if (plan.ok()) {
      Request studied = request;
      studied.study = study;
      return with_fewer_writes(graph, flow, layers, std::move(studied), std::move(*plan));
    }
  } else if (!request.may_tile) {
    return divisions.error();
  }
  // Joining the tiles may need more than what they save, or leave too little for the next layer.
  Request without = request;
  without.may_tile = false;
  HYPS_TRY(divisions, choose_divisions(graph, flow, layers, without));
  return plan_around(graph, flow, layers, *divisions, without);
}

}  // namespace hyps::partition
