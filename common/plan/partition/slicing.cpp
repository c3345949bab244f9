#include "common/plan/partition/slicing.hpp"

#include <algorithm>
#include <set>
#include <tuple>

#include "common/model/cnn/limits.hpp"

namespace hyps::partition {

namespace {

using cnn::Node;
using cnn::NodeSlice;
using cnn::Range;

const Node& node_at(const cnn::Graph& graph, std::int64_t index) {
  return graph.nodes[static_cast<std::size_t>(index)];
}

// Whether a node of the run made the value before node `index`.
bool is_sliced(const cnn::Graph& graph, const SliceableRun& run, std::int64_t index,
               const std::string& name) {
  return std::any_of(graph.nodes.begin() + run.start, graph.nodes.begin() + index,
                     [&](const Node& node) { return node.outputs[0] == name; });
}

// Weights are cut at will, and the run's own values are cut already. Any other input must be wanted
// whole, except in attention, where a slice has some of the heads.
std::optional<NodeSlice> slice_node(const cnn::Graph& graph, const SliceableRun& run,
                                    std::int64_t index, Range range) {
  const Node& node = node_at(graph, index);
  const cnn::Operator* op = cnn::acting_operator(graph, node);
  if (op == nullptr || op->slice == nullptr) return std::nullopt;
  auto slice = op->slice(cnn::context_of(graph, node), run.axis, range);
  if (!slice || slice->inputs.size() != slice->node.inputs.size()) return std::nullopt;
  const Node& start = node_at(graph, run.start);
  const bool cuts_inputs = start.op == "MatMul" && !graph.is_weight(start.inputs[1]);
  for (std::size_t i = 0; i < slice->inputs.size(); ++i) {
    const NodeSlice::Part& part = slice->inputs[i];
    const std::string& name = slice->node.inputs[i];
    const bool is_there = is_sliced(graph, run, index, name)
                              ? part.axis == run.axis && part.range == range
                              : part.axis < 0 || cuts_inputs || graph.is_weight(name);
    if (!is_there) return std::nullopt;
  }
  return slice;
}

bool can_slice(const cnn::Graph& graph, const SliceableRun& run, std::int64_t index) {
  return std::ranges::all_of(even_ranges(run.extent, 2), [&](Range half) {
    return slice_node(graph, run, index, half).has_value();
  });
}

bool only_first_output_used(const Flow& flow, const Node& node) {
  for (std::size_t i = 1; i < node.outputs.size(); ++i) {
    const auto& name = node.outputs[i];
    if (name.empty()) continue;
    const auto& value = flow.tracked(flow.id_of(name));
    if (value.output || value.last_use != Flow::kNever) return false;
  }
  return true;
}

bool is_view(const cnn::Graph& graph, const Node& node) {
  const cnn::Operator* op = cnn::acting_operator(graph, node);
  if (op == nullptr || op->role != cnn::LayerRole::leads || op->kernel == nullptr) return false;
  return std::holds_alternative<cnn::ViewKernel>(op->kernel(cnn::context_of(graph, node)));
}

// Where the leading views begin that nobody but this layer's start needs.
std::int64_t first_leading_view(const cnn::Graph& graph, const Flow& flow, Range layer,
                                std::int64_t start) {
  std::int64_t first = start;
  while (first > layer.begin) {
    const Node& node = node_at(graph, first - 1);
    if (!is_view(graph, node) || !only_first_output_used(flow, node)) break;
    if (flow.needed_outside(flow.id_of(node.outputs[0]), {first, start + 1})) break;
    --first;
  }
  return first;
}

// Whether the node after the run can work on a slice of the run's values.
bool extends(const cnn::Graph& graph, const Flow& flow, const SliceableRun& run) {
  const Node& node = node_at(graph, run.nodes.end);
  const auto is_own = [&](const std::string& name) {
    return is_sliced(graph, run, run.nodes.end, name);
  };
  if (std::ranges::none_of(node.inputs, is_own) || node.outputs.empty() ||
      !only_first_output_used(flow, node)) {
    return false;
  }
  const cnn::Shape& before = graph.value(run.result(graph)).shape;
  const cnn::Shape& after = graph.value(node.outputs[0]).shape;
  return before.size() == after.size() && after[static_cast<std::size_t>(run.axis)] == run.extent &&
         can_slice(graph, run, run.nodes.end);
}

// Whether only its last value is needed afterwards.
bool is_closed(const cnn::Graph& graph, const Flow& flow, const SliceableRun& run) {
  for (std::int64_t i = run.start; i + 1 < run.nodes.end; ++i) {
    const Flow::Tracked& value = flow.tracked(flow.id_of(node_at(graph, i).outputs[0]));
    if (value.output || value.last_use >= run.nodes.end) return false;
  }
  return true;
}

// Attention is divided by heads, or else by queries.
int axis_of_attention(const cnn::Shape& scores) {
  const int queries = static_cast<int>(scores.size()) - 2;
  return queries > 0 && *(scores.end() - 3) > 1 ? queries - 1 : queries;
}

}  // namespace

std::int64_t starting_node(const cnn::Graph& graph, Range layer) {
  for (std::int64_t i = layer.begin; i < layer.end; ++i) {
    const cnn::Operator* op = cnn::acting_operator(graph, node_at(graph, i));
    if (op != nullptr && op->role == cnn::LayerRole::starts) return i;
  }
  return -1;
}

bool fits(std::int64_t parameters, std::int64_t memory_bytes, const Threshold& threshold) {
  if (threshold.value <= 0) return true;
  const bool counts = threshold.unit == Threshold::Unit::parameters;
  return (counts ? parameters : memory_bytes) <= threshold.value;
}

bool fits(const Sweep& sweep, const Threshold& threshold) {
  return fits(sweep.cost().parameters, sweep.cost().weight_bytes + sweep.activation_bytes(),
              threshold);
}

std::optional<SliceableRun> find_sliceable_run(const cnn::Graph& graph, const Flow& flow,
                                               Range layer) {
  const std::int64_t start = starting_node(graph, layer);
  if (start < 0) return std::nullopt;
  const Node& node = node_at(graph, start);
  const cnn::Operator* op = cnn::acting_operator(graph, node);
  if (op->slice_axis == nullptr || node.outputs.empty()) return std::nullopt;
  const cnn::Shape& shape = graph.value(node.outputs[0]).shape;
  const bool is_attention = flow.begins_attention(start);
  const int axis =
      is_attention ? axis_of_attention(shape) : op->slice_axis(cnn::context_of(graph, node));
  if (axis < 0 || static_cast<std::size_t>(axis) >= shape.size()) return std::nullopt;
  SliceableRun run;
  run.start = start;
  run.axis = axis;
  run.extent = shape[static_cast<std::size_t>(axis)];
  if (run.extent < 2 || !only_first_output_used(flow, node) || !can_slice(graph, run, start))
    return std::nullopt;
  run.nodes = {first_leading_view(graph, flow, layer, start), start + 1};
  run = extended(graph, flow, run, layer.end, /*may_branch=*/is_attention);
  if (flow.cuts_attention(run.nodes.begin) || flow.cuts_attention(run.nodes.end))
    return std::nullopt;
  return run;
}

SliceableRun extended(const cnn::Graph& graph, const Flow& flow, SliceableRun run, std::int64_t end,
                      bool may_branch) {
  for (SliceableRun longer = run; longer.nodes.end < end && extends(graph, flow, longer);) {
    ++longer.nodes.end;
    if (is_closed(graph, flow, longer)) {
      if (!flow.cuts_attention(longer.nodes.end)) run = longer;
    } else if (!may_branch) {
      break;
    }
  }
  return run;
}

SliceableRun run_of(const cnn::Graph& graph, const Layer& layer) {
  const std::int64_t begin = layer.nodes.begin + layer.leading_nodes;
  const Range nodes{begin, begin + layer.sliced_nodes};
  return {nodes, starting_node(graph, nodes), layer.slice_axis, layer.slice_extent};
}

std::optional<std::vector<NodeSlice>> slice_run(const cnn::Graph& graph, const SliceableRun& run,
                                                Range range) {
  std::vector<NodeSlice> slices;
  for (std::int64_t i = run.nodes.begin; i < run.nodes.end; ++i) {
    const Node& node = node_at(graph, i);
    if (i < run.start) {
      slices.push_back({node, std::vector<NodeSlice::Part>(node.inputs.size()), {}});
      continue;
    }
    auto slice = slice_node(graph, run, i, range);
    if (!slice) return std::nullopt;
    slices.push_back(std::move(*slice));
  }
  return slices;
}

std::vector<Range> even_ranges(std::int64_t extent, std::int64_t n) {
  std::vector<Range> ranges;
  std::int64_t begin = 0;
  for (std::int64_t i = 0; i < n; ++i) {
    const std::int64_t size = extent / n + (i < extent % n ? 1 : 0);
    ranges.push_back({begin, begin + size});
    begin += size;
  }
  return ranges;
}

namespace {

// Weights of the sliced nodes; the same part of the same weight counts once.
class WeightCount {
 public:
  explicit WeightCount(const cnn::Graph& graph) : graph_(graph) {}

  void add(const NodeSlice& slice, cnn::Cost& cost) {
    for (std::size_t i = 0; i < slice.inputs.size(); ++i) {
      const auto found = graph_.weights.find(slice.node.inputs[i]);
      if (found == graph_.weights.end() || cnn::parameter_bytes(found->second.type) == 0) continue;
      const NodeSlice::Part& part = slice.inputs[i];
      if (!seen_.emplace(found->first, part.axis, part.range.begin, part.range.end).second)
        continue;
      const cnn::Tensor& weight = found->second;
      std::int64_t count = cnn::element_count(weight.shape);
      if (part.axis >= 0) {
        const std::int64_t extent = weight.shape[static_cast<std::size_t>(part.axis)];
        count = extent == 0 ? 0 : count / extent * part.range.size();
      }
      cost.parameters += count;
      cost.weight_bytes += cnn::parameter_bytes(weight.type) * count;
    }
  }

 private:
  const cnn::Graph& graph_;
  std::set<std::tuple<std::string, int, std::int64_t, std::int64_t>> seen_;
};

}  // namespace

Footprint footprint_of(const cnn::Graph& graph, const Flow& flow, const SliceableRun& run,
                       const std::vector<NodeSlice>& nodes, Range range, int joined) {
  Footprint result;
  WeightCount weights(graph);
  std::int64_t live = joined < 0 ? 0 : flow.tracked(joined).bytes;
  std::int64_t inputs = live;
  std::int64_t peak = joined < 0 ? 0 : flow.joining_bytes(joined);
  for (const int id : edges_of(flow, run.nodes, joined).inputs) inputs += flow.tracked(id).bytes;
  const auto sliced_bytes = [&](int id) {
    const Flow::Tracked& value = flow.tracked(id);
    return std::min(value.bytes, value.value->bytes() / run.extent * range.size());
  };
  for (std::size_t k = 0; k < nodes.size(); ++k) {
    const std::int64_t index = run.nodes.begin + static_cast<std::int64_t>(k);
    const Flow::Step& step = flow.step(static_cast<int>(index));
    weights.add(nodes[k], result.cost);
    const std::int64_t whole = flow.tracked(step.writes[0]).bytes;
    if (index < run.start) {
      result.cost.flops = cnn::capped_sum(result.cost.flops, step.flops);
      live += whole;  // views stay until the end: a small overestimate
      peak = std::max(peak, live);
      continue;
    }
    result.cost.flops = cnn::capped_sum(result.cost.flops, step.flops / run.extent * range.size());
    for (std::size_t i = 0; i < nodes[k].inputs.size(); ++i) {
      const std::string& name = nodes[k].node.inputs[i];
      const bool is_cropped = nodes[k].inputs[i].axis >= 0 && flow.is_value(name) &&
                              flow.tracked(flow.id_of(name)).producer < run.start;
      if (is_cropped) live += sliced_bytes(flow.id_of(name));
    }
    live += sliced_bytes(step.writes[0]);
    peak = std::max(peak, live);
    for (const Flow::Read& read : step.reads) {
      const Flow::Tracked& value = flow.tracked(read.id);
      if (value.producer >= run.start && value.last_use == index) live -= sliced_bytes(read.id);
    }
  }
  result.activation_bytes = inputs + peak;
  return result;
}

}  // namespace hyps::partition
