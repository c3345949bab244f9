#include <set>

#include "common/model/cnn/graph.hpp"
#include "common/model/cnn/limits.hpp"
#include "common/model/cnn/operator.hpp"

namespace hyps::cnn {

namespace {

void add_weights(const Graph& graph, const Node& node, std::set<std::string>& counted, Cost& cost) {
  for (const std::string& name : node.inputs) {
    const auto weight = graph.weights.find(name);
    const std::int64_t each =
        weight == graph.weights.end() ? 0 : parameter_bytes(weight->second.type);
    if (each == 0 || !counted.insert(name).second) continue;
    const std::int64_t count = element_count(weight->second.shape);
    cost.parameters = capped_sum(cost.parameters, count);
    cost.weight_bytes = capped_sum(cost.weight_bytes, each * count);
  }
}

void add_flops(const Graph& graph, const Node& node, Cost& cost) {
  if (const Operator* op = acting_operator(graph, node); op != nullptr) {
    cost.flops = capped_sum(cost.flops, op->flops(context_of(graph, node)));
  }
}

}  // namespace

std::int64_t parameter_bytes(DType type) {
  if (type == DType::f32 || type == DType::f16) return 4;
  return type == DType::i8 ? 1 : 0;
}

Cost cost_of(const Graph& graph) {
  Cost cost;
  std::set<std::string> counted;
  for (const Node& node : graph.nodes) {
    add_weights(graph, node, counted, cost);
    add_flops(graph, node, cost);
  }
  return cost;
}

Cost cost_of(const Graph& graph, const Node& node) {
  Cost cost;
  std::set<std::string> counted;
  add_weights(graph, node, counted, cost);
  add_flops(graph, node, cost);
  return cost;
}

}  // namespace hyps::cnn
