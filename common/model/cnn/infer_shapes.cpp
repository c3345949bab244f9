#include <utility>

#include "common/model/cnn/graph.hpp"
#include "common/model/cnn/limits.hpp"
#include "common/model/cnn/measured.hpp"
#include "common/model/cnn/operator.hpp"

namespace hyps::cnn {

namespace {

Error fault_in(const char* what, const std::string& name, const std::string& fault) {
  return invalid(fault).about(std::string(what) + " '" + name + "'");
}

Error unknown_operator(const Node& node) {
  std::string known;
  for (const Operator& entry : all_operators()) {
    if (entry.internal) continue;
    if (!known.empty()) known += ", ";
    known += entry.type;
  }
  return {ErrorKind::unsupported,
          node.op + " '" + node.name + "': operator is not supported; supported are " + known};
}

Status check_weights(const Graph& graph) {
  for (const auto& [name, tensor] : graph.weights) {
    if (const std::string fault = tensor_fault(tensor); !fault.empty()) {
      return fault_in("weight", name, fault);
    }
  }
  return {};
}

Status define(Graph& graph, Value value) {
  if (graph.is_weight(value.name) || graph.values.contains(value.name)) {
    return invalid("value '" + value.name + "' is defined twice");
  }
  const std::string name = value.name;
  graph.values.emplace(name, std::move(value));
  return {};
}

Status define_inputs(Graph& graph) {
  for (const Value& input : graph.inputs) {
    std::string fault = shape_fault(input.shape, input.type);
    if (fault.empty() && element_count(input.shape) == 0) fault = "it has no elements";
    if (!fault.empty()) return fault_in("graph input", input.name, fault);
    HYPS_CHECK(define(graph, input));
  }
  return {};
}

Status check_inputs_exist(const Graph& graph, const NodeContext& context) {
  for (const std::string& name : context.node.inputs) {
    if (!name.empty() && !graph.is_weight(name) && !graph.values.contains(name)) {
      return context.error("its input '" + name + "' is not produced by an earlier node");
    }
  }
  return {};
}

Status check_opset(const NodeContext& context, const Operator& op) {
  if (context.opset >= op.opset_min && context.opset <= op.opset_max) return {};
  Error error = context.error("opset " + std::to_string(context.opset) +
                              " is not supported; convert the model to opset " +
                              std::to_string(op.opset_min) + " to " + std::to_string(op.opset_max));
  error.kind = ErrorKind::unsupported;
  return error;
}

// measured: nullptr where data does not decide the shapes.
Status infer_node(Graph& graph, const Node& node, MeasuredShapes* measured) {
  const Operator* op = find_operator(node.op);
  if (op == nullptr) return unknown_operator(node);
  const NodeContext context = context_of(graph, node);
  HYPS_CHECK(check_opset(context, *op));
  HYPS_CHECK(check_inputs_exist(graph, context));
  HYPS_TRY(std::vector<Value> outputs,
           measured == nullptr ? op->infer(context) : measured->infer(*op, context));
  for (std::size_t i = 0; i < node.outputs.size(); ++i) {
    if (node.outputs[i].empty()) continue;
    outputs.at(i).name = node.outputs[i];
    if (auto status = define(graph, std::move(outputs[i])); !status.ok()) {
      return context.error(status.error().message);
    }
  }
  return {};
}

}  // namespace

Status infer_shapes(Graph& graph) {
  graph.values.clear();
  HYPS_CHECK(check_weights(graph));
  HYPS_CHECK(define_inputs(graph));
  const std::size_t first_measured = put_measured_last(graph);
  MeasuredShapes measured;
  for (std::size_t i = 0; i < graph.nodes.size(); ++i) {
    HYPS_CHECK(infer_node(graph, graph.nodes[i], i < first_measured ? nullptr : &measured));
  }
  for (Value& output : graph.outputs) {
    const auto found = graph.values.find(output.name);
    if (found == graph.values.end()) {
      return invalid("graph output '" + output.name + "' is not produced by any node");
    }
    output = found->second;
    if (output.measured) HYPS_CHECK(measured.check_output(output));
  }
  return {};
}

}  // namespace hyps::cnn
